import { AsyncLocalStorage } from 'node:async_hooks';

const LOCK_PARAMETERS = 'latchkey:lockParameters';

/** The lock or leadership under which a decorated method runs. */
export type HeldLock = {
  /** Aborts when the work must stop. */
  readonly signal: AbortSignal;
  /** Pass it to the resource that the lock protects; see `guardFence`. */
  readonly fencingToken: number;
};

const storage = new AsyncLocalStorage<HeldLock>();

/**
 * Returns the lock of the innermost `@WithLock`, `@LeaderOnly` or `@CronOnce` method in this async call chain.
 * @throws Error outside such a method
 */
export function currentLock(): HeldLock {
  const held = storage.getStore();
  if (held === undefined)
    throw new Error('currentLock() was called outside a @WithLock, @LeaderOnly or @CronOnce method');
  return held;
}

/** Passes `currentLock()` in this parameter of a `@WithLock` or `@LeaderOnly` method. */
export function CurrentLock(): (target: object, key: string | symbol, index: number) => void {
  return (target, key, index) =>
    Reflect.defineMetadata(LOCK_PARAMETERS, [...lockParameters(target, key), index], target, key);
}

export const lockParameters = (target: object, key: string | symbol): readonly number[] =>
  Reflect.getOwnMetadata(LOCK_PARAMETERS, target, key) ?? [];

export const isHoldingLock = (): boolean => storage.getStore()?.signal.aborted === false;

export async function callHolding(held: HeldLock, label: string, method: () => unknown): Promise<unknown> {
  const result = await storage.run(held, method);
  const { subscribe, pipe, [Symbol.toStringTag]: tag } = Object(result);
  if (
    (typeof subscribe === 'function' && typeof pipe === 'function') ||
    tag === 'Generator' ||
    tag === 'AsyncGenerator'
  )
    throw new TypeError(
      `${label} returned an Observable or generator, which would run without the lock; return a promise`,
    );
  return result;
}
