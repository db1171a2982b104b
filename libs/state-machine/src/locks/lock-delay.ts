import type { Steps } from '@latchkey/scheduler/steps';
import { changeLease, type ApplyContext } from '../apply/apply-context.js';
import { isLeaseId, type Key, type LeaseId } from '../ids.js';
import { contentOf } from '../mvcc/stored-record.js';
import { StateHash } from '../state-hash.js';
import { isDelayed } from './queue.js';

/**
 * Moves the keys of an expired lease that hold a lock with a delay to a new lease, whose TTL is that delay. They keep
 * their position and weight until it expires in turn, so the delay survives leader changes as any lease does.
 * @returns the other keys, which are to be deleted
 */
export function* startLockDelays(context: ApplyContext, keys: readonly Key[]): Steps<readonly Key[]> {
  const { queues, keySpace } = context.state;
  const leasesByDelay = new Map<number, LeaseId>();
  const others: Key[] = [];
  for (const key of keys) {
    if (context.pace.isDue()) yield;
    const entry = queues.entry(key);
    const request = entry?.holding === true && !isDelayed(entry) ? entry.request : null;
    if (entry === null || request === null || request.terms.delayMs === 0) {
      others.push(key);
      continue;
    }
    const { delayMs } = request.terms;
    request.attachedTo = leasesByDelay.get(delayMs) ?? grantDelayLease(context, key, delayMs);
    leasesByDelay.set(delayMs, request.attachedTo);
    keySpace.put(key, { content: contentOf(entry.record), leaseId: request.attachedTo }, context.proposedAtMs);
  }
  return others;
}

/** Ignores the limit on leases: an expiry cannot be refused. */
function grantDelayLease(context: ApplyContext, key: Key, ttlMs: number): LeaseId {
  const { leases } = context.state;
  const hash = new StateHash();
  for (;;) {
    hash.mixText(key);
    const leaseId = `7${hash.digest().slice(1)}`;
    if (!isLeaseId(leaseId) || leases.isTaken(leaseId)) continue;
    leases.grant(leaseId, ttlMs);
    changeLease(context, { type: 'granted', leaseId, ttlMs });
    return leaseId;
  }
}
