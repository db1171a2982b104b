// A timed hold is a granted request whose keys are attached to a lease of their own. Each ends with the other.
import type { Steps } from '@latchkey/scheduler/steps';
import { changeLease, type ApplyContext } from '../apply/apply-context.js';
import { Unfinished, type Work } from '../apply/steps.js';
import { endLease } from '../leases/lease-changes.js';
import { MAX_LEASES_FOR_HOLDS } from '../limits.js';
import { contentOf } from '../mvcc/stored-record.js';
import type { Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import type { TimedEndCommand, TimedEnterCommand } from './command-types.js';
import type { LockRequest } from './queue.js';

/** Gives the request its own lease. The caller then writes its keys. */
export function grantHoldLease(
  context: ApplyContext,
  { holdId, terms: { ttlMs } }: TimedEnterCommand,
  request: LockRequest,
): Refusal | null {
  const { leases } = context.state;
  if (leases.isTaken(holdId)) return refusal('LEASE_EXISTS');
  if (leases.size >= MAX_LEASES_FOR_HOLDS) return refusal('TOO_MANY');
  leases.grant(holdId, ttlMs, true);
  changeLease(context, { type: 'granted', leaseId: holdId, ttlMs });
  request.attachedTo = holdId;
  return null;
}

/** Starts the hold of a request that was granted after a wait. The caller commits its keys. A repeated command changes nothing. */
export function startHold(context: ApplyContext, command: TimedEnterCommand, request: LockRequest): Refusal | null {
  if (request.attachedTo === command.holdId) return null;
  if (request.attachedTo !== command.leaseId) return refusal('LOCK_TERMS_DIFFER');
  const refused = grantHoldLease(context, command, request);
  if (refused !== null) return refused;
  for (const { record } of request.entries)
    context.state.keySpace.put(
      record.key,
      { content: contentOf(record), leaseId: command.holdId },
      context.proposedAtMs,
    );
  return null;
}

export function* executeTimedEnd(context: ApplyContext, { leaseId }: TimedEndCommand): Steps<Outcome> {
  const { leases, queues, instances, keySpace, hash } = context.state;
  const left = queues.timedEntry(leaseId) !== null;
  if (left) yield* endLease(context, { leaseId, reason: 'released' });
  else if (!leases.isTaken(leaseId)) {
    // The client has given up on a `timedEnter` that may still be in flight.
    leases.rememberEnded(leaseId, (oldest) => instances.forget(oldest));
    hash.mixText(leaseId);
  }
  return { type: 'queueLeft', revision: keySpace.revision, left, fencingToken: null };
}

/** Follows a command by ending the lease of each hold whose key it has removed, as a forced release does. */
export function withHoldLeasesEnded(context: ApplyContext, work: Work<Outcome>): Work<Outcome> {
  if (work instanceof Unfinished) return work.map((outcome) => withHoldLeasesEnded(context, outcome));
  return context.state.queues.endedHolds.length === 0 ? work : new Unfinished(endHoldLeases(context, work));
}

function* endHoldLeases(context: ApplyContext, outcome: Outcome): Steps<Outcome> {
  const { endedHolds } = context.state.queues;
  for (const leaseId of endedHolds) {
    if (context.pace.isDue()) yield;
    yield* endLease(context, { leaseId, reason: 'forced' });
  }
  endedHolds.length = 0;
  return outcome;
}
