// An override holds the lock of the method that it overrides, so its call of `super` must not wait for that lock.
import { enclosingFrames, type Frame } from '../../locks/call-chain.js';
import { Turns } from '../../waiting/turns.js';

export type LockedCall = {
  readonly instance: object;
  /** The prototype or instance that has this version of the method. */
  readonly target: object;
  readonly key: string | symbol;
  readonly names: readonly string[];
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
 * @param mayOverlap whether holders of the lock overlap without limit, as readers do
 */
export function joiningOverride(
  call: LockedCall,
  mayOverlap: boolean,
  run: (isJoining: boolean) => Promise<unknown>,
): Promise<unknown> {
  const frame = enclosingFrames().findLast((each) => isSameLock(running.get(each), call));
  const outer = frame && running.get(frame);
  // A call that is not above the running one is a recursion, which follows the option `reentrant`.
  if (!frame || !outer || !call.target.isPrototypeOf(outer.target)) return run(false);
  if (mayOverlap) return run(true);
  return (outer.turns ??= new Turns()).take(call.names).then((endTurn) => run(running.has(frame)).finally(endTurn));
}

const isSameLock = (outer: LockedCall | undefined, { instance, key, names }: LockedCall): boolean =>
  outer?.instance === instance && outer.key === key && outer.names.some((name) => names.includes(name));
