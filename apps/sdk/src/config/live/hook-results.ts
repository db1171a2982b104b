import { types } from 'node:util';
import { warnOnce } from '../../options/option-warnings.js';
import { isGenerator, isObservable, type Observable } from '../../waiting/lazy-results.js';

const MAX_TIMER_MS = 2 ** 31 - 1;
/** The share of `hookTimeoutMs` after which a stream is accepted, so that the hook still ends in time. */
const STREAM_PATIENCE = 0.9;
const NEVER_RAN = 'is a generator, whose code never ran; use an async function';

/** Whether the value is a `BehaviorSubject`, which holds a state and is not work that completes. */
const isState = (value: unknown): value is { getValue(): unknown } =>
  isObservable(value) && typeof Object(value).getValue === 'function';

/**
 * Waits for what a `health` hook has returned: a result, or a promise or Observable of results.
 * @returns the first result that is not healthy, or else true
 */
export async function healthOf(returned: unknown, limitMs: number): Promise<unknown> {
  const result = await returned;
  if (isGenerator(result)) throw new Error(`it ${NEVER_RAN}`);
  if (isState(result)) return verdictOf([result.getValue()]);
  if (!isObservable(result)) return verdictOf([result]);
  const values = await emittedBy(result, limitMs, false);
  if (values.length === 0) throw new Error('its Observable completed without a value');
  return verdictOf(values);
}

/** A hook that only throws returns undefined when all is well. */
const verdictOf = (results: readonly unknown[]): unknown =>
  [...results.filter((each) => each !== true && each !== undefined), true][0];

/** An `apply` hook may return a generator that it has made, but must not be one. @throws Error */
export function refuseGeneratorFunction(hook: unknown, subject: string = 'it'): void {
  if (String(Object(hook)[Symbol.toStringTag]).endsWith('GeneratorFunction'))
    throw new Error(`${subject} ${NEVER_RAN}`);
}

/**
 * Waits for the work that an `apply` hook has returned. An arrow function also returns what it merely assigns, so this does not insist
 * on the end of a stream, or of a list's promises, which may be workers.
 */
export async function appliedBy(returned: unknown, limitMs: number, subject: string = 'an apply hook'): Promise<void> {
  const result = await returned;
  if (Array.isArray(result) && result.some(types.isPromise))
    warnOnce(
      'LATCHKEY_HOOK_RESULT',
      `${subject} returned a list of promises, which are not awaited; return Promise.all of them`,
    );
  const work = [result]
    .flat()
    .filter(isObservable)
    .filter((each) => !isState(each));
  await Promise.all(work.map((each) => emittedBy(each, limitMs, true, subject)));
}

/** @param mayBeStream a Subject, or an Observable that has given values, need not complete */
function emittedBy(
  observable: Observable,
  limitMs: number,
  mayBeStream: boolean,
  subject: string = 'a hook',
): Promise<readonly unknown[]> {
  const timers: NodeJS.Timeout[] = [];
  const after = (delayMs: number, act: () => void): void =>
    void timers.push(setTimeout(act, Math.min(delayMs, MAX_TIMER_MS)).unref());
  return new Promise<readonly unknown[]>((resolve, reject) => {
    const values: unknown[] = [];
    const next = (value: unknown): void => void values.push(value);
    const subscription = observable.subscribe({ next, error: reject, complete: () => resolve(values) });
    after(limitMs * STREAM_PATIENCE, () => {
      if (!mayBeStream || (values.length === 0 && !('next' in observable))) return;
      subscription?.unsubscribe?.();
      warnOnce(
        'LATCHKEY_HOOK_RESULT',
        `${subject} returned an Observable that does not complete, which delays each value; return nothing, or make it complete`,
      );
      resolve(values);
    });
    after(limitMs, () => {
      subscription?.unsubscribe?.();
      reject(new Error(`its Observable did not complete within ${limitMs} ms (hookTimeoutMs)`));
    });
  }).finally(() => timers.forEach(clearTimeout));
}
