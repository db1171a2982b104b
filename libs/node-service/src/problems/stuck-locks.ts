import { isLockOfJob, PROBLEM_AFTER_MS, STALLED_LABEL } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { queueNeed, type QueueEntryInfo, type StateReader } from '@latchkey/state-machine';
import type { LockView } from '../locks/lock-view.js';
import { textOfBytes } from '../wire/key-text.js';
import { commandLine, durationText, firstOf, instanceText, type Finding } from './finding.js';
import type { PastWaits } from './past-waits.js';

const MAX_OWNER_CHARACTERS = 200;

export type LockParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly locks: LockView;
  readonly waits: PastWaits;
  /** Prefixes of names, as byte strings. */
  readonly longHolds: readonly string[];
};

/**
 * The lock's problem, if it has granted nothing for a minute, and a caller waits or has given up within the last one.
 * Null at once for a lock that no other caller wants. @param name as a byte string
 */
export function stuckLock(parts: LockParts, name: string): Finding | null {
  const { reader, clock, locks, waits, longHolds } = parts;
  const nowMs = clock.wallTimeMs();
  const { waitedAtMs = -Infinity, grantedAtMs = -Infinity } = waits.of(name) ?? {};
  const hasWaited = nowMs - waitedAtMs < PROBLEM_AFTER_MS;
  const length = reader.queueLength('locks', name);
  if (length < (hasWaited ? 1 : 2) || isLockOfJob(name) || longHolds.some((each) => name.startsWith(each))) return null;
  const holders = holdersOf(reader, name);
  const last = holders.at(-1);
  // Without a holder, a `lockAll` at the front waits for another lock, and that one has the problem, if any has.
  if (last === undefined || (holders.length === length && !hasWaited)) return null;
  if (reader.queueKeyDetails(last.record.key)?.terms.ttlMs !== undefined) return null;
  // Grants follow the order of the queue. The history has those from before this node started.
  const idleSinceMs = Math.max(grantedAtMs, locks.grantedAtMs(name, last));
  if (nowMs - idleSinceMs < PROBLEM_AFTER_MS) return null;
  const idleMs = nowMs - Math.max(idleSinceMs, ...reader.lockHistory.holds(name).map(({ fromMs }) => fromMs));
  if (idleMs < PROBLEM_AFTER_MS) return null;
  const waiterCount = length - holders.length;
  const waiting =
    waiterCount === 0
      ? `a caller waited for it ${durationText(nowMs - waitedAtMs)} ago`
      : `${waiterCount} ${waiterCount === 1 ? 'caller waits' : 'callers wait'}`;
  const text = textOfBytes(name);
  return {
    kind: 'lock',
    name: text,
    needs: [queueNeed('read', 'locks', name)],
    describe: () => ({
      cause: `it has granted nothing for ${durationText(idleMs)}, and ${waiting}`,
      details: firstOf(holders, (holder) => holderText(locks, name, holder)),
      // The token keeps a command that is pasted late from evicting a healthy successor.
      command: commandLine('unlock', text, `--fencing-token ${holders[0]?.record.createRevision}`),
    }),
  };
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
  const who = `${owner === null ? '' : `${ownerText} on `}${instanceText(instance, lease)}`;
  if (delayed === true) return `${who} has lost its session, and its lock delay runs (token ${fencingToken})`;
  const stalledSince = instance?.labels[STALLED_LABEL];
  const stall = stalledSince === undefined ? '' : `, whose main thread has been blocked since ${stalledSince}`;
  return `held for ${durationText(sinceMs)} by ${who}${stall} (token ${fencingToken})`;
}
