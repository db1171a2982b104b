import { ReplicaError, type Clock } from '@latchkey/replica';
import type { Command, Outcome, StateReader } from '@latchkey/state-machine';
import type { BatchResult } from '../cluster/log/proposer.js';
import type { QueueEntryId } from './queue-entry-key.js';
import type { Waiters } from './waiters.js';
import { leaveCommand } from './lock-command.js';

export type LeavingParts = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'lease' | 'queueEntry'>;
  readonly waiters: Pick<Waiters, 'countAt'>;
  /** @throws ReplicaError */
  readonly propose: (commands: readonly Command[]) => Promise<BatchResult>;
};

const RETRY_INTERVAL_MS = 1_000;
const MAX_ATTEMPTS = 300;

/**
 * Removes a queue entry, unless it was granted first. A forgotten entry would eventually be granted the lock, and keep
 * it for as long as its lease is renewed. So a failed attempt is repeated until one has an outcome, the lease ends, a
 * request waits on the entry again, or the lease has a newer entry, which it may be waiting on at another node.
 *
 * If the lock was granted before an attempt got through, the lease keeps it until the client releases it. Another node
 * may have reported the grant to another request of the same lease, and this node cannot know.
 * @param onFailed called after each attempt that failed
 * @returns null if no attempt had an outcome
 */
export async function leaveQueue(
  { clock, reader, waiters, propose }: LeavingParts,
  entryId: QueueEntryId,
  onFailed: () => void,
): Promise<Outcome | null> {
  const createdAt = (): number | undefined =>
    reader.queueEntry(entryId.space, entryId.name, entryId.leaseId, entryId.caller)?.record.createRevision;
  let leavingCreatedAt = createdAt();
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
    try {
      const { outcomes } = await propose([leaveCommand(entryId, true)]);
      return outcomes[0] ?? null;
    } catch (error) {
      if (!(error instanceof ReplicaError)) throw error;
      onFailed();
      if (error.code === 'SHUTTING_DOWN') return null;
    }
    await new Promise<void>((resolve) => void clock.setTimer(RETRY_INTERVAL_MS, resolve));
    if (reader.lease(entryId.leaseId) === null || waiters.countAt(entryId) > 0) return null;
    // If the command to enter was still in flight, the queue entry exists only now.
    leavingCreatedAt ??= createdAt();
    if (createdAt() !== leavingCreatedAt) return null;
  }
  return null;
}
