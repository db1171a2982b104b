import { isGenerator, isObservable } from '../config/live/hook-results.js';

/** A lazy result would count as a success, although its work runs later, without the lock, or never. */
export function refuseLazy(result: unknown): void {
  if (typeof result === 'object' && (isObservable(result) || isGenerator(result)))
    throw new TypeError('the function returned an Observable or generator, which nothing would run; return a promise');
}

/** Calls an application's function. */
export async function callJob<Context>(work: (context: Context) => unknown, context: Context): Promise<unknown> {
  const result = await work(context);
  refuseLazy(result);
  return result;
}
