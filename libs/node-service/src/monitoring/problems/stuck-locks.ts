import { isLockOfJob, PROBLEM_AFTER_MS, STALLED_LABEL, type Problem } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { leaseId, queueNeed, type QueueEntryInfo, type StateReader } from '@latchkey/state-machine';
import { formatDuration } from '@latchkey/text';
import type { Guard } from '../../auth/principal.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import type { LockView } from '../../locks/lock-view.js';
import { textOfBytes } from '../../wire/key-text.js';
import type { ClientReports } from './client-reports.js';
import { cycleOf, freedBy, type Claim } from './deadlocks.js';
import { commandLine, FAILURES_IN_A_ROW, firstOf, instanceOrLease, REMEMBERED_MS, type Finding } from './finding.js';
import type { LeaderTerms } from './leader-terms.js';
import { isReader, type PastWaits } from './past-waits.js';
import { isLasting } from './streaks.js';

const MAX_OWNER_CHARACTERS = 200;
const ONCE = 'once/';
/** A hold is out of the ordinary if it lasts this many times as long as each of at least three earlier ones. */
const UNUSUAL_FACTOR = 10;
const MIN_USUAL_HOLDS = 3;
const MAX_EVICTIONS = 20;
const LONE_ONCE_MS = 600_000;
/** On a lock that does change hands, a shorter wait or fewer failures of one client may be ordinary contention. */
const LONG_WAIT_MS = 300_000;
const MANY_FAILURES = 10;

export type LockParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly locks: LockView;
  readonly waits: PastWaits;
  readonly terms: LeaderTerms;
  readonly reports: ClientReports;
  /** Prefixes of names, as byte strings. */
  readonly longHolds: readonly string[];
};

/** Jobs and groups have entries of their own. */
export const isExempt = ({ longHolds }: LockParts, name: string): boolean =>
  (isLockOfJob(name) && !name.startsWith(ONCE)) || longHolds.some((each) => name.startsWith(each));

/** A `runOnce` has no `maxHoldMs`, so a hold of its lock fails only by a throw. */
export const isLockOfOnce = (name: string): boolean => name.startsWith(ONCE);

/** The token keeps a command that is pasted late from evicting a healthy successor. */
const unlock = ({ name, record }: Claim): string =>
  commandLine('unlock', textOfBytes(name), `--fencing-token ${record.createRevision}`);

export function findingOf(name: string, describe: Finding['describe']): Finding {
  const isOnce = isLockOfOnce(name);
  const needs = [queueNeed('read', 'locks', name)];
  return {
    kind: isOnce ? 'once' : 'lock',
    name: textOfBytes(isOnce ? name.slice(ONCE.length) : name),
    needs,
    describe,
  };
}

type Holders = readonly [QueueEntryInfo, ...QueueEntryInfo[]];

/** The lock's problem, if its holders keep callers out. Null at once for a lock that no other caller wants. @param name as a byte string */
export function stuckLock(parts: LockParts, name: string): Finding | null {
  const { reader, waits } = parts;
  const isOnce = isLockOfOnce(name);
  if (reader.queueLength('locks', name) < (waits.of(name) === undefined && !isOnce ? 2 : 1) || isExempt(parts, name))
    return null;
  const [first, ...others] = holdersOf(reader, name);
  // Without a holder, a `lockAll` at the front waits for another lock, and that one has the problem, if any has.
  if (first === undefined || reader.queueKeyDetails(first.record.key)?.terms.ttlMs !== undefined) return null;
  const holders: Holders = [first, ...others];
  return hungHold(parts, name, holders) ?? (isOnce ? null : crowdedLock(parts, name, holders));
}

/** The lock changes hands, but too slowly for some caller. No release would end that. */
function crowdedLock({ reader, clock, locks, waits }: LockParts, name: string, holders: Holders): Finding | null {
  const nowMs = clock.wallTimeMs();
  const waiter = reader.queue('locks', name, holders.length + 1)[holders.length];
  const waitedMs = nowMs - (waiter?.record.updatedAtMs ?? nowMs);
  const loser = [...(waits.of(name)?.losers ?? [])].find(
    ([lease, losses]) =>
      losses.holdCount >= FAILURES_IN_A_ROW &&
      isLasting(losses, MANY_FAILURES, nowMs) &&
      !holders.some((each) => each.leaseId === lease),
  );
  const lease = loser === undefined ? (waitedMs < LONG_WAIT_MS ? undefined : waiter?.leaseId) : leaseId(loser[0]);
  if (lease === undefined) return null;
  const fate =
    loser === undefined
      ? `has waited for ${formatDuration(waitedMs)}`
      : `has failed to get it in every call for ${formatDuration(nowMs - loser[1].sinceMs)}`;
  return findingOf(name, () => ({
    cause: `it changes hands, but ${instanceOrLease(lastInstanceOf(reader, lease), lease)} ${fate}`,
    details: firstOf(holders, (holder) => holderText(locks, name, holder)),
    command: commandLine('locks', textOfBytes(name), '--history'),
    remedy: 'shorten the holds, or run fewer callers; if such waits are normal, add the lock to LATCHKEY_LONG_HOLDS',
  }));
}

/** A hold has kept callers out for a minute, and one waits or has lately failed. */
function hungHold(parts: LockParts, name: string, holders: Holders): Finding | null {
  const { reader, clock, locks } = parts;
  const isOnce = isLockOfOnce(name);
  const nowMs = clock.wallTimeMs();
  const isOld = (entry: QueueEntryInfo): boolean => nowMs - locks.grantedAtMs(name, entry) >= PROBLEM_AFTER_MS;
  const [first] = holders;
  if (!isOld(first)) return null;
  // One reader keeps all writers out, however many others come and go.
  const isShared = isReader(reader, first.record);
  const sinceMs = isShared ? locks.grantedAtMs(name, first) : lastGrantMs(parts, name, holders.at(-1) ?? first);
  if (nowMs - sinceMs < PROBLEM_AFTER_MS) return null;
  const waiterCount = reader.queueLength('locks', name) - holders.length;
  const waiting =
    waiterCount === 0
      ? failureText(parts, name, sinceMs)
      : `${waiterCount} ${waiterCount === 1 ? 'caller waits' : 'callers wait'}`;
  const working = isOnce ? parts.reports.working.get(name) : undefined;
  // A `runOnce` with no sign of its pace gets longer if nobody waits, but its own process may be unable to start.
  const lateAtMs =
    working?.fencingToken === first.record.createRevision
      ? working.untilMs
      : waiting !== null
        ? 0
        : isOnce
          ? sinceMs + LONE_ONCE_MS
          : Infinity;
  if (nowMs < lateAtMs) return null;
  const state = isOnce ? 'it has been running' : isShared ? 'a reader has kept writers out' : 'it has granted nothing';
  const evicted = (isShared ? holders.filter(isOld).slice(0, MAX_EVICTIONS) : [first]).map((each) => ({
    ...each,
    name,
  }));
  return findingOf(name, (may) => {
    const advice = holders.length === 1 ? deadlockAdvice(parts, { ...first, name }, may) : null;
    return {
      cause: `${state} for ${formatDuration(nowMs - sinceMs)}, and ${waiting ?? 'shows no progress'}`,
      details: [
        ...firstOf(holders, (holder) => holderText(locks, name, holder)),
        ...(advice === null ? [] : [advice.detail]),
        ...(isOnce && advice === null
          ? [
              'if it is only slow, let it run, and have it call progress(); if it hangs, stop that process too, because the next caller runs the function again',
            ]
          : []),
      ],
      command: advice?.command ?? evicted.map(unlock).join('; '),
      ...(advice?.remedy !== undefined && { remedy: advice.remedy }),
    };
  });
}

/** One eviction ends a deadlock, and a second would abort the work that it has freed. So its locks share one command. */
function deadlockAdvice(
  parts: LockParts,
  holder: Claim,
  may: Guard['may'],
): (Pick<Problem, 'command' | 'remedy'> & { readonly detail: string }) | null {
  const mayRead = ({ name }: Claim): boolean => may(queueNeed('read', 'locks', name));
  const cycle = cycleOf(parts, holder, (name) => stuckLock(parts, name) !== null);
  const [oldest] = cycle;
  if (oldest !== undefined && cycle.every(mayRead)) {
    const names = cycle.map(({ name }) => textOfBytes(name)).join(', ');
    return {
      detail: `probably a deadlock: the processes that hold ${names} wait for each other, so one release is enough`,
      command: unlock(oldest),
    };
  }
  const freed = freedBy(parts, holder);
  if (freed === undefined || !mayRead(freed)) return null;
  return {
    detail: `that process has just got ${textOfBytes(freed.name)} after a long wait, and may be working again`,
    remedy: 'wait a minute, and list the problems again',
    command: commandLine('locks', textOfBytes(holder.name)),
  };
}

/** Grants follow the order of the queue. The history has those from before this node started. */
function lastGrantMs({ reader, locks, waits }: LockParts, name: string, last: QueueEntryInfo): number {
  const finished = reader.lockHistory.holds(name).map(({ fromMs }) => fromMs);
  return Math.max(waits.of(name)?.grantedAtMs ?? -Infinity, locks.grantedAtMs(name, last), ...finished);
}

/** Null unless a caller has lately failed on the hold that began at `sinceMs`. */
function failureText({ reader, clock, waits }: LockParts, name: string, sinceMs: number): string | null {
  const nowMs = clock.wallTimeMs();
  const { waitedAtMs = -Infinity, triedAtMs = -Infinity } = waits.of(name) ?? {};
  // A caller that fails on an old hold may be a rare one, and will fail again.
  const counts = (atMs: number): boolean =>
    nowMs - atMs < (atMs - sinceMs < PROBLEM_AFTER_MS ? PROBLEM_AFTER_MS : REMEMBERED_MS);
  if (counts(waitedAtMs)) return `a caller failed to get it ${formatDuration(nowMs - waitedAtMs)} ago`;
  if (!counts(triedAtMs)) return null;
  const usual = reader.lockHistory.holds(name).filter(({ reason }) => reason === 'released');
  const longestMs = Math.max(...usual.map(({ fromMs, untilMs }) => untilMs - fromMs));
  if (usual.length < MIN_USUAL_HOLDS || nowMs - sinceMs < UNUSUAL_FACTOR * longestMs) return null;
  return `a caller was refused ${formatDuration(nowMs - triedAtMs)} ago; earlier holds took less than ${formatDuration(longestMs + 1_000)}`;
}

/** The holders are at the front, and the waiters behind them may be many. */
function holdersOf(reader: StateReader, name: string): readonly QueueEntryInfo[] {
  for (let limit = 2; ; limit *= 8) {
    const holders = reader.queue('locks', name, limit).filter(({ holding }) => holding);
    if (holders.length < limit) return holders;
  }
}

function holderText(locks: LockView, name: string, entry: QueueEntryInfo): string {
  const { owner, instance = null, lease, fencingToken, sinceMs, delayed } = locks.holder('locks', name, entry);
  const ownerText = (typeof owner === 'string' ? owner : JSON.stringify(owner)).slice(0, MAX_OWNER_CHARACTERS);
  const who = `${owner === null ? '' : `${ownerText} on `}${instanceOrLease(instance, lease)}`;
  if (delayed === true) return `${who} has lost its session, and its lock delay runs (token ${fencingToken})`;
  const stalledSince = instance?.labels[STALLED_LABEL];
  const stall = stalledSince === undefined ? '' : `, whose main thread has been blocked since ${stalledSince}`;
  return `held for ${formatDuration(sinceMs)} by ${who}${stall} (token ${fencingToken})`;
}
