import { isGenerator, isObservable } from '../config/live/hook-results.js';

/** Calls an application's function. A lazy result would count as a success, although nothing has run. */
export async function callJob<Context>(work: (context: Context) => unknown, context: Context): Promise<unknown> {
  const result = await work(context);
  if (isObservable(result) || isGenerator(result))
    throw new TypeError('the function returned an Observable or generator, which nothing would run; return a promise');
  return result;
}
