// Keeps the lock of a `@Locked` call until its caller's transaction has ended. Otherwise the next holder would read old data.
import { InvalidArgumentError, LockHeldError, LockNotHeldError } from '../../errors/latchkey-error.js';
import { CHECKED_HOLDS } from '../../fencing/fence-check.js';
import { enclosingFrames, withFrames, type Frame } from '../../locks/call-chain.js';
import { namesOf } from '../../locks/entry-request.js';
import { afterRun } from '../../locks/interrupted-run.js';
import type { Lock } from '../../locks/lock.js';
import { TIMED_OUT, untilAborted, withTimeout } from '../../waiting/races.js';
import { MAX_TIMER_MS } from './enclosure.js';
import type { Outer } from './outer-calls.js';
import type { CallTransactions } from './transactions.js';

/** How many of a transaction's other locks a call reports, so that the cluster can detect a deadlock. */
const MAX_REPORTED_LOCKS = 16;

/** The calls whose methods have ended. */
const keptFrames = new WeakSet<Frame>();
/** The names of the locks that are kept for a transaction which only the method's statements have shown. */
const keptUnshared = new Set<readonly string[]>();

type Call = {
  readonly label: string;
  readonly names: readonly string[];
  readonly waitMs: number;
  readonly isReentrant: boolean;
  readonly transactions: CallTransactions;
  readonly outer: Outer;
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
  const { names, transactions } = call;
  const { own: outer, recursive } = call.outer;
  const overlaps = (others: readonly string[]): boolean => others.some((name) => names.includes(name));
  // A call inside a holder of its lock waits for it or re-enters it, as its options say.
  const holders = enclosingFrames().filter(
    (frame) => frame.entry !== null && !keptFrames.has(frame) && overlaps(namesOf(frame.entry.parts)),
  );
  // An unrelated task can inherit a context, and would read old data under a shared lock.
  const { inherited } = transactions;
  const sure = [...transactions.sharing(names), ...(outer ? [outer] : [])];
  const shared = holders.length > 0 ? [] : [...new Set([...sure, ...(call.isReentrant ? inherited : [])])];
  const turns = Promise.all(shared.map((enclosure) => enclosure.turns.take(names)));
  // Without its turn, the call waits for the lock like any other, and gets the usual error.
  const hasTurn = shared.length === 0 || (await withTimeout(turns, Math.min(call.waitMs, MAX_TIMER_MS))) !== TIMED_OUT;
  const sharing = hasTurn ? shared : [];
  const same = sharing.flatMap((enclosure) => enclosure.keptOf(names));
  const reported = [...inherited.filter((each) => !shared.includes(each)), ...sharing].flatMap(({ kept }) =>
    kept.slice(-MAX_REPORTED_LOCKS),
  );
  const frames = [...new Set([...reported.slice(-MAX_REPORTED_LOCKS), ...same])].map(({ frame }) => frame);
  return new Promise((resolve, reject) => {
    const outlast: Outlast = async (lock, method) => {
      const frame = enclosingFrames().at(-1);
      const hasReentered = holders.some(({ entry }) => entry === frame?.entry);
      if (frame?.entry) transactions.hold = { names, entry: frame.entry };
      const outcome = transactions.during(method);
      const [{ status }] = await Promise.allSettled([outcome]);
      const entry = frame?.entry;
      if (!frame || !entry || lock.remainingMs === 0 || lock.signal.aborted) return outcome;
      const hasCheckedFence = CHECKED_HOLDS.has(entry);
      const { unprotected, fenced, isBlind } = await transactions.stillOpen(hasCheckedFence);
      // The fence's row stands in for the lock, so it has the same limit.
      for (const enclosure of fenced) enclosure.limit(entry.limitMs, () => overdue(call.label));
      if (status === 'fulfilled' && outer?.isOpen) unprotected.push(outer);
      // No statement tells whether the call has joined their transactions.
      if (status === 'fulfilled' && !transactions.hasSentStatement)
        unprotected.push(...recursive.filter(({ isOpen }) => isOpen));
      if (status === 'fulfilled' && isBlind && !hasCheckedFence && !hasReentered)
        throw afterRun(cannotOutlast(call.label));
      const open = unprotected.filter((enclosure) => !enclosure.keeps(names, entry.ended));
      if (open.length === 0) return outcome;
      const ends = open.map((enclosure) =>
        enclosure.keep({
          names,
          lock,
          frame,
          isShared: !transactions.hasBegun(enclosure) && !recursive.includes(enclosure),
          ended: entry.ended,
          // The lock may have to outlast another enclosure, which ends only after this one.
          finished: async () => (open.some(({ isOpen }) => isOpen) ? undefined : running),
        }),
      );
      keptFrames.add(frame);
      if (!open.some((each) => shared.includes(each) && each !== outer)) keptUnshared.add(names);
      resolve(outcome);
      await untilAborted(Promise.all(ends), entry.ended);
      keptUnshared.delete(names);
      await Promise.all(ends);
      return outcome;
    };
    const running = withFrames(frames, () => transactions.around(async () => run(outlast, same.length > 0)));
    running.then(resolve, (error: unknown) => reject([...keptUnshared].some(overlaps) ? withAdvice(error) : error));
  }).finally(() => void turns.then((ends) => ends.forEach((end) => end())));
}

const withAdvice = (error: unknown): unknown =>
  error instanceof LockHeldError
    ? Object.assign(error, {
        message: `${error.message}. An earlier call keeps the lock until its caller's commit. If this call is in the same transaction, take the lock once, around that transaction`,
      })
    : error;

const overdue = (label: string): LockNotHeldError =>
  new LockNotHeldError(`the transaction in which ${label} has checked a fence was ended at its maxHoldMs`, {
    details: { reason: 'maxHoldMs' },
  });

const cannotOutlast = (label: string): InvalidArgumentError =>
  new InvalidArgumentError(
    `${label} was called in a transaction whose commit its lock cannot wait for, so that transaction must roll back. Begin the transaction inside the method, or run fenceSql() in it at the top of the method`,
    { details: { field: 'transaction' } },
  );
