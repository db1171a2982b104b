import { refuseLazy } from '../waiting/lazy-results.js';

/** Calls an application's function. */
export async function callJob<Context>(work: (context: Context) => unknown, context: Context): Promise<unknown> {
  const result = await work(context);
  refuseLazy(result);
  return result;
}
