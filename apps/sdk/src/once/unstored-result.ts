import { InvalidArgumentError } from '../errors/latchkey-error.js';

/** What `await`, RxJS, Nest and this SDK look up on any value that a function returns. */
const PROBES: ReadonlySet<string | symbol> = new Set([
  'then',
  'constructor',
  'subscribe',
  'pipe',
  'lift',
  'onModuleInit',
  'onApplicationBootstrap',
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
]);
/** Other symbols are the marks of libraries. */
const USES: ReadonlySet<symbol> = new Set([Symbol.iterator, Symbol.asyncIterator, Symbol.toPrimitive]);

/** A class, because loggers list the keys of a plain object. */
class UnstoredResult {
  constructor(readonly resultError: string) {}
}

/**
 * Stands for a result that was not stored. It can be awaited, returned and logged, and throws at any use.
 * A rejection would stop each later start of a program that ignores the result, and `undefined` would pass for the result.
 */
export function unstoredResult(key: string, resultError: string): object {
  const refuse = (): never => {
    throw new InvalidArgumentError(
      `${key} has run, but its result was not stored: ${resultError}. Return JSON of up to 64 KiB, or check resultError in onSkip before you use the result`,
      { details: { field: 'result' } },
    );
  };
  const isUse = (name: string | symbol): boolean => (typeof name === 'symbol' ? USES.has(name) : !PROBES.has(name));
  return new Proxy(new UnstoredResult(resultError), {
    get: (target, name) => (isUse(name) ? refuse() : Reflect.get(target, name)),
    has: (target, name) => (isUse(name) ? refuse() : name in target),
    ownKeys: refuse,
  });
}
