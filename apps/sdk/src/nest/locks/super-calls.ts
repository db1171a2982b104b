// An override holds the lock of the method that it overrides, so its call of `super` must not wait for that lock.
import { setImmediate } from 'node:timers/promises';
import { DeadlockError } from '../../errors/latchkey-error.js';
import { enclosingFrames, type Frame } from '../../locks/call-chain.js';
import { namesOf } from '../../locks/entry-request.js';
import { Turns } from '../../waiting/turns.js';
import { labelOf } from '../method-wrapper.js';

export type LockedCall = {
  readonly instance: object;
  /** The prototype or instance that has this version of the method. */
  readonly target: object;
  readonly key: string | symbol;
  readonly names: readonly string[];
  readonly mode: 'exclusive' | 'read' | 'semaphore';
};

/** The calls whose methods are running. Their calls of `super` share a hold, so they must take turns themselves. */
const running = new WeakMap<Frame, LockedCall & { turns?: Turns }>();

/** Calls the method, in the frame of its lock. */
export function asRunning(call: LockedCall, method: () => Promise<unknown>): Promise<unknown> {
  const frame = enclosingFrames().at(-1);
  if (frame === undefined) return method();
  running.set(frame, call);
  return method().finally(() => running.delete(frame));
}

/**
 * Calls `run` with whether the call comes from an override that holds its lock, and then only in its turn.
 * @throws DeadlockError if the call needs an exclusive lock that its override holds only in part
 */
export function joiningOverride(call: LockedCall, run: (isJoining: boolean) => Promise<unknown>): Promise<unknown> {
  const frame = enclosingFrames().findLast((each) => isSameLock(running.get(each), call));
  const outer = frame && running.get(frame);
  // A call that is not above the running one is a recursion, which follows the option `reentrant`.
  if (!frame || !outer || !call.target.isPrototypeOf(outer.target)) return run(false);
  if (call.mode === 'read') return run(true);
  // An override that returns without awaiting the call is not in its way.
  if (isInTheWay(frame, call))
    return setImmediate().then(() => (running.has(frame) ? Promise.reject(ownLock(outer, call)) : run(false)));
  return (outer.turns ??= new Turns()).take(call.names).then((endTurn) => run(running.has(frame)).finally(endTurn));
}

const isSameLock = (outer: LockedCall | undefined, { instance, key, names }: LockedCall): boolean =>
  outer?.instance === instance && outer.key === key && outer.names.some((name) => names.includes(name));

/** A hold cannot grow, and to release it first would leave the override's work unprotected. */
function isInTheWay({ entry }: Frame, { mode, names }: LockedCall): boolean {
  if (mode !== 'exclusive' || entry === null || entry.isReleased) return false;
  const isExclusive = (entry.parts.kind?.mode ?? 'exclusive') === 'exclusive';
  return !isExclusive || !names.every((name) => namesOf(entry.parts).includes(name));
}

const ownLock = (outer: LockedCall, { target, key, names }: LockedCall): DeadlockError =>
  new DeadlockError(
    `${labelOf(target, key)} needs an exclusive lock on ${names.join(', ')}, and would wait for its override ${labelOf(outer.target, key)}, which holds a shared lock or only some of these names. Give the override the same @Locked, or use detached() for a call that it does not await`,
  );
