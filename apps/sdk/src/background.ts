import { AsyncResource } from 'node:async_hooks';

const LOAD_CONTEXT = new AsyncResource('Latchkey');

/**
 * Runs `task` in the async context in which the SDK was loaded. Work that outlives the call that began it would otherwise keep
 * that call's trace, transaction and locks for ever.
 */
export function inBackground<Result>(task: () => Result): Result {
  // A resource for each task, because `AsyncLocalStorage.enterWith` writes to the present one.
  return LOAD_CONTEXT.runInAsyncScope(() => new AsyncResource('Latchkey').runInAsyncScope(task));
}
