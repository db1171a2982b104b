import { ReplicaError, type Clock } from '@latchkey/replica';
import type { ApplyResult, Command, Outcome, StateReader } from '@latchkey/state-machine';
import type { QueuePlace } from './queue-place.js';
import type { Waiters } from './waiters.js';
import { leaveCommand } from './lock-command.js';

export type LeavingParts = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'lease' | 'queueEntry'>;
  readonly waiters: Pick<Waiters, 'countAt'>;
  /** @throws ReplicaError */
  readonly propose: (commands: readonly Command[]) => Promise<ApplyResult>;
};

const RETRY_INTERVAL_MS = 1_000;
const MAX_ATTEMPTS = 300;

/**
 * Gives a place up, unless the lock was granted to it before. A place that nobody knows of would be granted the lock one day, and
 * keep it as long as its lease is renewed. So an attempt that fails is repeated until one is answered, the lease has ended, somebody
 * waits in the place once more, or the lease has another place since then, which it may wait for at another node.
 *
 * A lock that was granted to the place before an attempt came through stays with the lease until the client releases it: another
 * request of the same lease may have been told of the grant, by another node, and this one cannot know.
 * @param onFailed called after each attempt that failed
 * @returns null when none was answered
 */
export async function leaveQueue(
  { clock, reader, waiters, propose }: LeavingParts,
  place: QueuePlace,
  onFailed: () => void,
): Promise<Outcome | null> {
  const placedAt = (): number | undefined =>
    reader.queueEntry(place.space, place.name, place.leaseId, place.caller)?.record.createRevision;
  let leavingPlacedAt = placedAt();
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
    try {
      const { outcomes } = await propose([leaveCommand(place, true)]);
      return outcomes[0] ?? null;
    } catch (error) {
      if (!(error instanceof ReplicaError)) throw error;
      onFailed();
      if (error.code === 'SHUTTING_DOWN') return null;
    }
    await new Promise<void>((resolve) => void clock.setTimer(RETRY_INTERVAL_MS, resolve));
    if (reader.lease(place.leaseId) === null || waiters.countAt(place) > 0) return null;
    // Whose entry was still on its way has its place only now.
    leavingPlacedAt ??= placedAt();
    if (placedAt() !== leavingPlacedAt) return null;
  }
  return null;
}
