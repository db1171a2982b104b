// How a `run` ends if its signal aborted before its function did.
import { LatchkeyError } from '../errors/latchkey-error.js';
import { isCausedBy } from '../errors/thrown-values.js';
import type { HoldLimit } from './hold-limit.js';

/**
 * A copy of the error that says that the function was called. All holders and requests of a session share one error.
 * @param returned present if the function has returned
 */
export function afterRun(error: Error, returned?: { readonly result: unknown }): Error {
  const { result: _ofInnerRun, stack: _stack, ...fields } = Object.getOwnPropertyDescriptors(error);
  const copy: Error = Object.setPrototypeOf(new Error(error.message), Object.getPrototypeOf(error));
  Object.assign(Object.defineProperties(copy, fields), { hasRun: true, stack: error.stack });
  // Not enumerable, so that a log of the error does not contain it.
  return returned === undefined ? copy : Object.defineProperty(copy, 'result', { value: returned.result });
}

/** The error of a `run` whose function threw after its signal had aborted. An error of its own stays the same object. */
export function afterThrow(thrown: unknown, reason: Error, signal: AbortSignal): unknown {
  if (isCausedBy(signal, thrown)) return afterRun(reason);
  if (thrown instanceof LatchkeyError) return afterRun(thrown);
  if (thrown instanceof Error) Reflect.defineProperty(thrown, 'hasRun', { value: true, configurable: true });
  return thrown;
}

/**
 * Settles like the function, but rejects at the limit. The limit is not that of the hold, which ends with a lost session.
 * @param giveUp returns the error; null if the function has released the lock, and so may go on
 */
export function untilLimit<Result>(
  running: Promise<Result>,
  limit: HoldLimit,
  giveUp: () => Error | null,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    limit.whenReached(() => {
      const reason = giveUp();
      if (reason !== null) reject(reason);
    });
    running.then(resolve, reject).finally(() => limit.cancel());
  });
}
