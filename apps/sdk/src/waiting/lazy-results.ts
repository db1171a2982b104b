// Results that `await` does not wait for, because their work runs only when somebody consumes them.

type Observer = { next(value: unknown): void; error(error: unknown): void; complete(): void };
export type Observable = { subscribe(observer: Observer): { unsubscribe?(): void } | undefined };

/** It asks with `in` first, because a strict proxy throws for a field that it lacks. */
export const isObservable = (value: unknown): value is Observable =>
  ['subscribe', 'pipe'].every((name) => name in Object(value) && typeof Object(value)[name] === 'function');

export const isGenerator = (value: unknown): boolean =>
  ['Generator', 'AsyncGenerator'].includes(Object(value)[Symbol.toStringTag]);

/** A lazy result would count as a success, although its work runs later, without the lock, or never. */
export function refuseLazy(result: unknown): void {
  if (typeof result === 'object' && (isObservable(result) || isGenerator(result)))
    throw new TypeError('the function returned an Observable or generator, which nothing would run; return a promise');
}
