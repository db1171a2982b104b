import { types } from 'node:util';
import { warnOnce } from '../../option-warnings.js';

type Observer = { next(value: unknown): void; error(error: unknown): void; complete(): void };
type Observable = { subscribe(observer: Observer): { unsubscribe?(): void } | undefined };

const MAX_TIMER_MS = 2 ** 31 - 1;
/** Terminus counts `degraded` as serving. */
const HEALTHY_STATUSES: readonly unknown[] = ['ok', 'up', 'degraded'];

export const isObservable = (value: unknown): value is Observable =>
  typeof Object(value).subscribe === 'function' && typeof Object(value).pipe === 'function';

export const isGenerator = (value: unknown): boolean =>
  ['Generator', 'AsyncGenerator'].includes(Object(value)[Symbol.toStringTag]);

/** Waits for the work that a hook has returned: a promise, an Observable, or a list of them. Gives the values that it produced. */
export async function valuesOf(returned: unknown, limitMs: number): Promise<readonly unknown[]> {
  const result = await returned;
  if (isGenerator(result)) throw new Error('it is a generator, whose code never ran; use an async function');
  if (isObservable(result)) return emittedBy(result, limitMs);
  if (!Array.isArray(result)) return [result];
  const items = result.map(async (item) =>
    types.isPromise(item) || isObservable(item) ? valuesOf(item, limitMs) : [item],
  );
  return (await Promise.all(items)).flat();
}

/** The same for `apply`, except for a list's promises: they may be workers that it has started. */
export async function appliedBy(returned: unknown, limitMs: number): Promise<void> {
  const result = await returned;
  if (Array.isArray(result) && result.some(types.isPromise))
    warnOnce(
      'LATCHKEY_HOOK_RESULT',
      'an apply hook returned a list of promises, which are not awaited; return Promise.all of them',
    );
  await valuesOf(Array.isArray(result) ? result.filter(isObservable) : result, limitMs);
}

function emittedBy(observable: Observable, limitMs: number): Promise<readonly unknown[]> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<readonly unknown[]>((resolve, reject) => {
    const values: unknown[] = [];
    const next = (value: unknown): void => void values.push(value);
    const subscription = observable.subscribe({ next, error: reject, complete: () => resolve(values) });
    const giveUp = (): void => {
      subscription?.unsubscribe?.();
      reject(new Error(`its Observable did not complete within ${limitMs} ms (hookTimeoutMs)`));
    };
    timer = setTimeout(giveUp, Math.min(limitMs, MAX_TIMER_MS)).unref();
  }).finally(() => clearTimeout(timer));
}

/**
 * Describes the values of a `health` hook, unless they are all known to mean "healthy": `{ db: { status: 'down' } }` is as truthy
 * as `true`. Others can read the description, so it quotes nothing of an object but its statuses.
 */
export function unhealthyResult(values: readonly unknown[]): string | null {
  if (values.length === 0) return 'no value';
  return values.map(unhealthyValue).find((problem) => problem !== null) ?? null;
}

function unhealthyValue(value: unknown): string | null {
  // A hook that only throws returns undefined when all is well.
  if (value === undefined || value === true || HEALTHY_STATUSES.includes(value)) return null;
  if (value === false || value === null || typeof value === 'number') return String(value);
  if (typeof value === 'string') return `${JSON.stringify(value)} instead of true`;
  const { status, ok, details }: Partial<Record<string, unknown>> = Object(value);
  // A response of `fetch`, or a result of Terminus's `check`.
  if (ok === false) return 'ok: false';
  if (typeof status === 'string' && !HEALTHY_STATUSES.includes(status)) return `the status ${status}`;
  // Terminus 10 says `ok` although an indicator has returned `down`.
  if (typeof status === 'string' || ok === true) return failingIndicators(details);
  const indicators = Object.values(Object(value));
  if (indicators.length === 0 || indicators.some((each) => statusOf(each) === null))
    return 'neither true nor a result of Terminus';
  return failingIndicators(value);
}

function failingIndicators(byKey: unknown): string | null {
  const failing = Object.entries(Object(byKey)).flatMap(([key, indicator]) => {
    const status = statusOf(indicator);
    return status === null || HEALTHY_STATUSES.includes(status) ? [] : `${key}: ${status}`;
  });
  return failing.join(', ') || null;
}

function statusOf(indicator: unknown): string | null {
  const { status } = Object(indicator);
  return typeof status === 'string' ? status : null;
}
