import { isLockOfJob, PROBLEM_AFTER_MS } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { QueueEntryInfo, StateReader } from '@latchkey/state-machine';
import type { LockView } from '../../locks/lock-view.js';
import { lockOfKey } from './past-waits.js';

/** Both bound the time of a search. */
const MAX_CYCLE_LOCKS = 8;
const MAX_SEARCHED_KEYS = 500;

type Parts = { readonly reader: StateReader; readonly clock: Clock; readonly locks: LockView };
/** Its name is a byte string. */
export type Claim = Pick<QueueEntryInfo, 'leaseId' | 'record' | 'holding'> & { readonly name: string };

/** The exclusive locks that a holder's session has asked for since, and has not released. With `isAnyKind`, all locks. */
function laterClaims({ reader }: Parts, { leaseId, record }: Claim, isAnyKind = false): readonly Claim[] {
  const claims: Claim[] = [];
  let count = 0;
  for (const key of reader.leaseKeys(leaseId) ?? []) {
    if (++count > MAX_SEARCHED_KEYS) return [];
    const name = lockOfKey(key);
    if (name === null) continue;
    const entry = reader.queueEntry(
      'locks',
      name,
      leaseId,
      isAnyKind ? reader.queueKeyDetails(key)?.caller : undefined,
    );
    if (entry?.record.key === key && entry.record.createRevision > record.createRevision)
      claims.push({ name, leaseId, record: entry.record, holding: entry.holding });
  }
  return claims;
}

/**
 * The holders that wait for each other in a circle with this one, the oldest first. Empty if there is none.
 * A bare `acquire()` has no call chain, so only sessions can be followed. One that waits for several stuck locks
 * more likely has unrelated callers, and ends the search.
 */
export function cycleOf(parts: Parts, start: Claim, isStuck: (name: string) => boolean): readonly Claim[] {
  const cycle: Claim[] = [];
  for (let holder = start; cycle.push(holder) <= MAX_CYCLE_LOCKS;) {
    const [awaited, another] = laterClaims(parts, holder).filter(({ holding, name }) => !holding && isStuck(name));
    if (awaited === undefined || another !== undefined) break;
    const [next, second] = parts.reader.queue('locks', awaited.name, 2);
    if (next === undefined || second?.holding === true) break;
    if (awaited.name === start.name)
      return cycle.sort((one, other) => one.record.createRevision - other.record.createRevision);
    holder = { ...next, name: awaited.name };
  }
  return [];
}

/** The lock for which a holder's session has waited during most of the hold, or for a minute. */
export function awaitedBy(parts: Parts, holder: Claim): Claim | undefined {
  const nowMs = parts.clock.wallTimeMs();
  const longMs = Math.min((nowMs - parts.locks.grantedAtMs(holder.name, holder)) / 2, PROBLEM_AFTER_MS);
  return laterClaims(parts, holder, true).find(
    ({ name, holding, record }) =>
      !holding && (!isLockOfJob(name) || name.startsWith('once/')) && nowMs - record.updatedAtMs >= longMs,
  );
}

/** The lock that a holder's session has just got after a long wait, which may be all that had kept it. */
export function freedBy(parts: Parts, holder: Claim): Claim | undefined {
  return laterClaims(parts, holder).find((claim) => {
    if (!claim.holding) return false;
    const grantedAtMs = parts.locks.grantedAtMs(claim.name, claim);
    const hasWaitedLong = grantedAtMs - claim.record.updatedAtMs >= PROBLEM_AFTER_MS / 2;
    return hasWaitedLong && parts.clock.wallTimeMs() - grantedAtMs < PROBLEM_AFTER_MS;
  });
}
