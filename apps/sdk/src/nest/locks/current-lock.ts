import { AsyncLocalStorage } from 'node:async_hooks';
import { isGenerator, isObservable } from '../../waiting/lazy-results.js';
import { NO_FENCE, type FencedTransaction } from '../../fencing/lock-fence.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';

const LOCK_PARAMETERS = 'latchkey:lockParameters';

/** The lock or leadership under which a decorated method runs. */
export type HeldLock = {
  /** Aborts when the work must stop. */
  readonly signal: AbortSignal;
  /** Pass it to the resource that the lock protects; see `guardFence`. */
  readonly fencingToken: number;
};

/** `Client` is what the lock's `fence` gives: a `pg` client, or TypeORM's `EntityManager`. */
export type FencedLock<Client = SqlRunner> = HeldLock & {
  /** For a `@Locked` method with a `fence`: `fencedWrite` with that database, the lock's name and its token. */
  readonly transaction: FencedTransaction<Client>;
};

type Call = {
  readonly held: HeldLock;
  readonly label: string;
  /** False in code that has only inherited the context of the call. */
  readonly isCurrent?: (() => boolean) | undefined;
};

const storage = new AsyncLocalStorage<Call>();

/**
 * Returns the lock of the innermost `@Locked`, `@LeaderOnly`, `@Partitioned` or `@CronOnce` method in this async context. A task in a shared queue
 * can have the context of another caller: call this first, and pass the result to the task.
 * @throws Error outside such a method, and after a `@Locked` method has ended
 */
export function currentLock<Client = SqlRunner>(): FencedLock<Client> {
  const call = storage.getStore();
  if (call === undefined)
    throw new Error('currentLock() was called outside a @Locked, @LeaderOnly or @CronOnce method');
  if (call.isCurrent?.() === false)
    throw new Error(
      `currentLock() was called outside ${call.label}, by a task that outlived it or was detached from it`,
    );
  // A leadership or a partition has no fence.
  if (!('transaction' in call.held)) Object.defineProperty(call.held, 'transaction', { value: NO_FENCE });
  return call.held as FencedLock<Client>;
}

/** Passes `currentLock()` in this parameter of a `@Locked` or `@LeaderOnly` method. */
export function CurrentLock(): (target: object, key: string | symbol, index: number) => void {
  return (target, key, index) =>
    Reflect.defineMetadata(LOCK_PARAMETERS, [...lockParameters(target, key), index], target, key);
}

export const lockParameters = (target: object, key: string | symbol, inherits: boolean = false): readonly number[] =>
  (inherits ? Reflect.getMetadata : Reflect.getOwnMetadata)(LOCK_PARAMETERS, target, key) ?? [];

export const isHoldingLock = (): boolean => storage.getStore()?.held.signal.aborted === false;

export async function callHolding(call: Call, method: () => unknown): Promise<unknown> {
  const result = await storage.run(call, method);
  if (isObservable(result) || isGenerator(result))
    throw new TypeError(
      `${call.label} returned an Observable or generator, which would run without the lock; return a promise`,
    );
  return result;
}
