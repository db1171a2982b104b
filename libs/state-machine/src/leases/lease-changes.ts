import type { Steps } from '@latchkey/scheduler/steps';
import { changeLease, commitRevision, type ApplyContext } from '../apply/apply-context.js';
import type { CommandOf } from '../commands.js';
import { SortedRuns } from '../checkpoint/sorted-runs.js';
import type { Key, LeaseId } from '../ids.js';
import { MAX_LEASES, MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '../limits.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { startLockDelays } from '../locks/lock-delay.js';
import { finish, stepsOf, type Pace } from '../apply/steps.js';
import { endReaders } from '../rollouts/interruptions.js';
import type { EndReason } from '../locks/hold.js';
import { contentOf } from '../mvcc/stored-record.js';

export function executeLeaseGrant(context: ApplyContext, { leaseId, ttlMs }: CommandOf<'leaseGrant'>): Outcome {
  const { leases, keySpace } = context.state;
  if (ttlMs < MIN_LEASE_TTL_MS || ttlMs > MAX_LEASE_TTL_MS) return refusal('INVALID_TTL');
  // Ended ids are refused too. Reusing one would revive its session without the cached outcomes, and a delayed
  // duplicate of a command would take effect again.
  if (leases.isTaken(leaseId)) return refusal('LEASE_EXISTS');
  if (leases.size >= MAX_LEASES) return refusal('TOO_MANY');
  leases.grant(leaseId, ttlMs);
  changeLease(context, { type: 'granted', leaseId, ttlMs });
  return { type: 'leaseGranted', revision: keySpace.revision, leaseId, ttlMs };
}

export function* executeLeaseRevoke(context: ApplyContext, { leaseId }: CommandOf<'leaseRevoke'>): Steps<Outcome> {
  return (yield* endLease(context, { leaseId, reason: 'revoked' })) ?? refusal('LEASE_NOT_FOUND');
}

/** Ends the lease, unless the expiry was decided by the leader of another term than the entry's (FAILURE-MODES 39). */
export function* executeLeaseExpire(context: ApplyContext, command: CommandOf<'leaseExpire'>): Steps<Outcome> {
  const { leaseId, lessorTerm } = command;
  const ended = lessorTerm === context.term ? yield* endLease(context, { leaseId, reason: 'expired' }) : null;
  return ended ?? updated(context, false);
}

/**
 * Records the remaining TTL, capped at the full TTL: it may only shorten a new leader's countdown (FAILURE-MODES 40).
 */
export function executeLeaseCheckpoint(context: ApplyContext, command: CommandOf<'leaseCheckpoint'>): Outcome {
  const { leases } = context.state;
  const { leaseId } = command;
  const ttlMs = leases.ttlMs(leaseId);
  if (ttlMs === null || command.lessorTerm !== context.term) return updated(context, false);
  const remainingTtlMs = Math.min(command.remainingTtlMs, ttlMs);
  const changed = leases.setRemaining(leaseId, remainingTtlMs);
  if (changed) changeLease(context, { type: 'checkpointed', leaseId, remainingTtlMs });
  return updated(context, changed);
}

/**
 * Clears the recorded remaining TTL; `changed` is true even if there was none. Never revives an ended lease
 * (FAILURE-MODES 41).
 */
export function executeLeaseRenew(context: ApplyContext, { leaseId }: CommandOf<'leaseRenew'>): Outcome {
  const { leases } = context.state;
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  leases.setRemaining(leaseId, null);
  changeLease(context, { type: 'renewed', leaseId });
  return updated(context, true);
}

export function executeLeaseRetime(context: ApplyContext, command: CommandOf<'leaseRetime'>): Outcome {
  const { leases, queues, keySpace } = context.state;
  const { leaseId, unchangedSince } = command;
  const ttlMs = command.ttlMs ?? leases.ttlMs(leaseId);
  if (ttlMs === null || !leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  if (ttlMs < MIN_LEASE_TTL_MS || ttlMs > MAX_LEASE_TTL_MS) return refusal('INVALID_TTL');
  const record = queues.timedEntry(leaseId)?.record;
  if (unchangedSince !== null) {
    if (record === undefined) return refusal('LEASE_NOT_FOUND');
    if (record.modRevision > unchangedSince) return refusal('REVISION_MISMATCH', record.modRevision);
  }
  leases.retime(leaseId, ttlMs);
  changeLease(context, { type: 'retimed', leaseId, ttlMs });
  if (record !== undefined) {
    // The key's revision orders the extensions of a hold, and tells those who watch the lock.
    keySpace.put(record.key, { content: contentOf(record), leaseId }, context.proposedAtMs);
    finish(commitRevision(context));
  }
  return updated(context, true);
}

/** Ends the lease and its session, and deletes its keys in one revision. Returns null if the lease is not live. */
export function* endLease(
  context: ApplyContext,
  { leaseId, reason }: { readonly leaseId: LeaseId; readonly reason: EndReason },
): Steps<Outcome | null> {
  const { keySpace, leases, sessions } = context.state;
  const attached = leases.end(leaseId, (oldest) => context.state.instances.forget(oldest));
  if (attached === null) return null;
  sessions.end(leaseId);
  const leaseEnd = reason === 'expired' ? reason : 'revoked';
  endReaders(context, leaseId, leaseEnd);
  context.state.instances.end(leaseId);
  changeLease(context, { type: 'ended', leaseId, reason: leaseEnd });
  const keys = yield* inKeyOrder(attached, context.pace);
  const deleted = reason === 'expired' ? yield* startLockDelays(context, keys) : keys;
  for (const key of deleted) {
    if (context.pace.isDue()) yield;
    keySpace.delete(key, context.proposedAtMs);
  }
  yield* stepsOf(commitRevision(context, undefined, reason));
  return { type: 'leaseEnded', revision: keySpace.revision, leaseId, deletedCount: deleted.length };
}

/** Sorts the keys in steps. The set's own order is not deterministic: it differs on a node restored from a snapshot. */
function* inKeyOrder(keys: ReadonlySet<Key>, pace: Pace): Steps<readonly Key[]> {
  const runs = new SortedRuns<Key>();
  for (const key of keys) {
    if (pace.isDue()) yield;
    runs.add(key);
  }
  const sorted: Key[] = [];
  for (const key of runs.inOrder()) {
    if (pace.isDue()) yield;
    sorted.push(key);
  }
  return sorted;
}

const updated = (context: ApplyContext, changed: boolean): Outcome => ({
  type: 'leaseUpdated',
  revision: context.state.keySpace.revision,
  changed,
});
