// Locks that are granted in time, but whose callers keep failing. Names are byte strings.
import { formatDuration } from '@latchkey/text';
import { textOfBytes } from '../../wire/key-text.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import {
  commandLine,
  FAILURES_IN_A_ROW,
  hasWorkedAfterMs,
  instanceOrLease,
  REMEMBERED_MS,
  SHORT_LIFE_MS,
  type Finding,
} from './finding.js';
import { isLasting } from './streaks.js';
import { findingOf, isExempt, isLockOfOnce, type LockParts } from './stuck-locks.js';

type Holds = ReturnType<LockParts['reader']['lockHistory']['holds']>;

export const failingLock = (parts: LockParts, name: string): Finding | null =>
  mismatchedPermits(parts, name) ?? (isExempt(parts, name) ? null : (overrun(parts, name) ?? crashing(parts, name)));

function mismatchedPermits({ reader, clock, reports }: LockParts, name: string): Finding | null {
  const streak = reports.mismatches.get(name);
  const nowMs = clock.wallTimeMs();
  if (streak === undefined || !isLasting(streak, FAILURES_IN_A_ROW, nowMs)) return null;
  const { lease, requested, sinceMs } = streak;
  return findingOf(name, () => ({
    cause: `calls have failed with PERMITS_MISMATCH for ${formatDuration(nowMs - sinceMs)}`,
    details: [`${instanceOrLease(lastInstanceOf(reader, lease), lease)} asks for ${requested} permits`],
    command: commandLine('locks', textOfBytes(name)),
    remedy: 'give all callers the same number of permits, or stop those with the old one',
  }));
}

/** Its last holders have all reached `maxHoldMs`, or thrown in `runOnce`. */
function overrun(parts: LockParts, name: string): Finding | null {
  const { reader, clock, reports } = parts;
  const overruns = reports.overruns.get(name);
  if (overruns === undefined || clock.wallTimeMs() - overruns.atMs >= REMEMBERED_MS) return null;
  const holds = reader.lockHistory.holds(name);
  const inTime = holds.findLastIndex(
    ({ fencingToken, reason }) => reason === 'released' && !overruns.tokens.includes(fencingToken),
  );
  const failed = holds.slice(inTime + 1).filter(({ reason }) => reason === 'released' || reason === 'maxHoldMs');
  if (failed.length < FAILURES_IN_A_ROW) return null;
  return findingOf(name, () => ({
    ...historyOf(parts, name, failed),
    cause: isLockOfOnce(name)
      ? `its last ${failed.length} runs have all thrown an error`
      : `its last ${failed.length} holders have all reached maxHoldMs`,
    remedy: isLockOfOnce(name)
      ? 'fix the error, which the logs of these instances show'
      : 'fix what makes the work hang, or raise maxHoldMs',
  }));
}

/** Its last holders have all lost their sessions. A timed hold is meant to expire. */
function crashing(parts: LockParts, name: string): Finding | null {
  const { reader, clock, locks, waits } = parts;
  const nowMs = clock.wallTimeMs();
  if (nowMs - (waits.expiredAtMs.get(name) ?? -Infinity) >= REMEMBERED_MS) {
    waits.expiredAtMs.delete(name);
    return null;
  }
  const holds = reader.lockHistory.holds(name);
  // A `runOnce` has done its work only when it ends.
  const limitMs = isLockOfOnce(name) ? Infinity : SHORT_LIFE_MS;
  const worked = holds.findLastIndex(
    ({ reason, ttlMs, fromMs, untilMs }, index) =>
      reason !== 'expired' ||
      ttlMs !== undefined ||
      untilMs - fromMs >= limitMs ||
      (holds[index + 1]?.fromMs ?? 0) - untilMs >= REMEMBERED_MS,
  );
  const failed = holds.slice(worked + 1);
  // An outage, or a deploy that kills its replicas, ends many holds too, but none of a caller that has come since.
  const laterCount = failed.filter(({ fencingToken }) => fencingToken > (failed[0]?.untilRevision ?? 0)).length;
  if (1 + laterCount < FAILURES_IN_A_ROW) return null;
  const [holder] = reader.queue('locks', name, 1);
  const tookMs = Math.max(...failed.map(({ fromMs, untilMs }) => untilMs - fromMs));
  if (holder?.holding && nowMs - locks.grantedAtMs(name, holder) >= hasWorkedAfterMs(tookMs)) return null;
  return findingOf(name, () => ({
    ...historyOf(parts, name, failed),
    cause: `its last ${failed.length} holders have all exited or lost their session before they released it`,
    remedy: 'fix what ends these processes during the work; see their logs, and their limits of memory and start time',
  }));
}

const historyOf = ({ reader }: LockParts, name: string, failed: Holds): { details: string[]; command: string } => ({
  details: failed
    .slice(-FAILURES_IN_A_ROW)
    .reverse()
    .map(
      ({ entryId: { leaseId }, fromMs, untilMs, fencingToken }) =>
        `held for ${formatDuration(untilMs - fromMs)} by ${instanceOrLease(lastInstanceOf(reader, leaseId), leaseId)} (token ${fencingToken})`,
    ),
  command: commandLine('locks', textOfBytes(name), '--history'),
});
