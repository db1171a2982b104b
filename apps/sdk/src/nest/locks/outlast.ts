// Keeps the lock of a `@Locked` call until its caller's transaction has ended. Otherwise the next holder would read old data.
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { CHECKED_HOLDS } from '../../fencing/fence-check.js';
import { enclosingFrames, withFrames, type Frame } from '../../locks/call-chain.js';
import { namesOf } from '../../locks/entry-request.js';
import { afterRun } from '../../locks/interrupted-run.js';
import type { Lock } from '../../locks/lock.js';
import { TIMED_OUT, withTimeout } from '../../waiting/races.js';
import type { Enclosure } from './enclosure.js';
import type { CallTransactions } from './transactions.js';

/** How many of a transaction's other locks a call reports, so that the cluster can detect a deadlock. */
const MAX_REPORTED_LOCKS = 16;
/** The longest delay of a timer. */
const MAX_TURN_WAIT_MS = 2 ** 31 - 1;

/** The calls whose methods have ended. */
const keptFrames = new WeakSet<Frame>();

type Call = {
  readonly label: string;
  readonly names: readonly string[];
  readonly waitMs: number;
  readonly transactions: CallTransactions;
  /** The decorators and interceptors around the method. */
  readonly outer: Enclosure | undefined;
};
/** Calls the method. */
export type Outlast = (lock: Lock, method: () => Promise<unknown>) => Promise<unknown>;

/**
 * Settles like the method, as soon as that has ended, although `run` may go on.
 * @param run takes the lock and calls `outlast` under it. With `isShared`, an earlier call in this transaction has the lock
 */
export async function runOutlasting(
  call: Call,
  run: (outlast: Outlast, isShared: boolean) => Promise<unknown>,
): Promise<unknown> {
  const { names, transactions, outer } = call;
  const overlaps = (others: readonly string[]): boolean => others.some((name) => names.includes(name));
  // A call inside a holder of its lock waits for it or re-enters it, as its options say.
  const isNested = enclosingFrames().some(
    (frame) => frame.entry !== null && !keptFrames.has(frame) && overlaps(namesOf(frame.entry.parts)),
  );
  const shared = isNested ? [] : [...transactions.visible, ...(outer ? [outer] : [])];
  const turns = Promise.all(shared.map((enclosure) => enclosure.turns.take(names)));
  // Without its turn, the call waits for the lock like any other, and gets the usual error.
  const hasTurn =
    shared.length === 0 || (await withTimeout(turns, Math.min(call.waitMs, MAX_TURN_WAIT_MS))) !== TIMED_OUT;
  const kept = hasTurn ? shared.flatMap((enclosure) => enclosure.kept) : [];
  const same = kept.filter((each) => overlaps(each.names));
  const frames = [...new Set([...kept.slice(-MAX_REPORTED_LOCKS), ...same])].map(({ frame }) => frame);
  return new Promise((resolve, reject) => {
    const outlast: Outlast = async (lock, method) => {
      const frame = enclosingFrames().at(-1);
      const outcome = transactions.during(method);
      const [{ status }] = await Promise.allSettled([outcome]);
      const entry = frame?.entry;
      if (!frame || !entry || lock.remainingMs === 0 || lock.signal.aborted) return outcome;
      const hasCheckedFence = CHECKED_HOLDS.has(entry);
      const open = [...(await transactions.unprotected(hasCheckedFence))];
      if (status === 'fulfilled' && outer?.isOpen) open.push(outer);
      if (status === 'fulfilled' && transactions.hasOpaque && !hasCheckedFence && !isNested)
        throw afterRun(cannotOutlast(call.label));
      if (open.length === 0) return outcome;
      const ends = open.map((enclosure) =>
        enclosure.keep({
          names,
          lock,
          frame,
          ended: entry.ended,
          // The lock may have to outlast another enclosure, which ends only after this one.
          finished: async () => (open.some(({ isOpen }) => isOpen) ? undefined : running),
        }),
      );
      keptFrames.add(frame);
      resolve(outcome);
      await Promise.all(ends);
      return outcome;
    };
    const running = withFrames(frames, async () => run(outlast, same.length > 0));
    running.then(resolve, reject);
  }).finally(() => void turns.then((ends) => ends.forEach((end) => end())));
}

const cannotOutlast = (label: string): InvalidArgumentError =>
  new InvalidArgumentError(
    `${label} was called in a transaction whose commit its lock cannot wait for, so that transaction must roll back. Begin the transaction inside the method, or run fenceSql() in it at the top of the method`,
    { details: { field: 'transaction' } },
  );
