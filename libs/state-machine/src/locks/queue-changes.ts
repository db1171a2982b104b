import type { Steps } from '@latchkey/scheduler/steps';
import { commitRevision, type ApplyContext } from '../apply/apply-context.js';
import type { CommandOf } from '../commands.js';
import { key } from '../ids.js';
import { invariant } from '../invariant.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../limits.js';
import type { Outcome, QueueHolder } from '../outcomes.js';
import { queueKey, type QueueEntryId } from './queue-key.js';
import { holdIdOf, type QueueEntry } from './queue.js';
import { refusal } from '../refusal.js';
import { lacksRoomInQueues } from '../cluster/quota.js';
import { DEFAULT_CALLER } from './command-types.js';
import { finish, stepsOf, type Work } from '../apply/steps.js';

export function executeQueueEnter(context: ApplyContext, command: CommandOf<'queueEnter'>): Outcome {
  const { keySpace, leases, queues } = context.state;
  const { space, name, leaseId, value } = command;
  const queuedKey = key(queueKey(command));
  if (command.name === '') return refusal('MALFORMED');
  if (queuedKey.length > MAX_KEY_BYTES || value.length > MAX_VALUE_BYTES) return refusal('TOO_LARGE');
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  const entry = queues.find(command);
  const holder = queues.holder(command.space, command.name);
  if (holder !== null && defaultCallerEntry(context, command) !== null) return refusal('LOCK_TERMS_DIFFER');
  if (!command.wait && holder !== null && entry?.holding !== true) {
    return { type: 'held', revision: keySpace.revision, holder: describe(holder) };
  }
  if (entry !== null) return outcomeOf(context, entry);
  if (keySpace.get(queuedKey) !== null) return refusal('QUEUE_PLACE_LOST');
  if (lacksRoomInQueues(context, space, [name])) return refusal('QUOTA_EXCEEDED');
  queues.expect(null, [{ space, name, leaseId }]);
  keySpace.put(queuedKey, { content: value, leaseId }, context.proposedAtMs);
  finish(commitRevision(context));
  const entered = queues.queue(command.space, command.name)?.tail;
  invariant(entered?.record.key === queuedKey, `${queuedKey} was put and stands in no queue`);
  return outcomeOf(context, entered);
}

export function executeQueueLeave(
  context: ApplyContext,
  command: CommandOf<'queueLeave' | 'lockLeave'>,
  reason: 'released' | 'maxHoldMs' = 'released',
): Work<Outcome> {
  const { keySpace, queues } = context.state;
  const entry =
    command.type === 'lockLeave'
      ? queues.find({ space: 'locks', name: command.name, leaseId: command.leaseId, caller: command.caller })
      : (queues.find(command) ?? (command.onlyIfWaiting ? null : defaultCallerEntry(context, command)));
  if (entry === null) return { type: 'queueLeft', revision: keySpace.revision, left: false, fencingToken: null };
  // A timed hold outlives the lease that this command names, and anyone may name a lease that has ended.
  if ((command.onlyIfWaiting && entry.holding) || holdIdOf(entry) !== null) {
    const fencingToken = entry.record.createRevision;
    return { type: 'queueLeft', revision: keySpace.revision, left: false, fencingToken };
  }
  deleteKeysOf(context, entry);
  // The same revision grants the lock to the next waiter.
  return commitRevision(context, undefined, reason)?.map(() => left(context)) ?? left(context);
}

const left = ({ state }: ApplyContext): Outcome => ({
  type: 'queueLeft',
  revision: state.keySpace.revision,
  left: true,
  fencingToken: null,
});

export function* executeQueueEvict(context: ApplyContext, command: CommandOf<'queueEvict'>): Steps<Outcome> {
  const { keySpace, queues } = context.state;
  const evicted = queues.holder(command.space, command.name);
  if (evicted?.holding !== true) return { type: 'evicted', revision: keySpace.revision, holder: null };
  const holder = describe(evicted);
  for (let entry: QueueEntry | null = evicted; entry?.holding === true; entry = entry.after) {
    if (context.pace.isDue()) yield;
    deleteKeysOf(context, entry);
  }
  yield* stepsOf(commitRevision(context, undefined, 'forced'));
  return { type: 'evicted', revision: keySpace.revision, holder };
}

function deleteKeysOf(context: ApplyContext, entry: QueueEntry): void {
  const { keySpace, queues } = context.state;
  if (entry.request !== null) {
    for (const { record } of entry.request.entries) keySpace.delete(record.key, context.proposedAtMs);
    return;
  }
  // A lease can be in a queue twice: with and without leading zeros in the key's lease id.
  const other = queues.otherSpellingOf(entry);
  keySpace.delete(entry.record.key, context.proposedAtMs);
  if (other !== null) keySpace.delete(other.record.key, context.proposedAtMs);
}

const defaultCallerEntry = ({ state }: ApplyContext, { space, name, leaseId }: QueueEntryId): QueueEntry | null =>
  state.queues.find({ space, name, leaseId, caller: DEFAULT_CALLER });

export function outcomeOf(context: ApplyContext, entry: QueueEntry): Outcome {
  const { revision } = context.state.keySpace;
  const { createRevision } = entry.record;
  if (entry.holding) return { type: 'acquired', revision, fencingToken: createRevision };
  return { type: 'queued', revision, createRevision, position: entry.queue.positionOf(entry) };
}

export const describe = ({ id, record }: QueueEntry): QueueHolder => ({
  key: record.key,
  leaseId: id.leaseId,
  record,
});
