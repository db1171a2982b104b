// Any decorator or interceptor around a `@Locked` method may have a transaction that cannot be seen, so the lock outlasts them all.
import { Inject, Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import { ApplicationConfig, DiscoveryService } from '@nestjs/core';
import { from, lastValueFrom, mergeAll, toArray, type Observable } from 'rxjs';
import { chainStore } from '../../locks/call-chain.js';
import { intercepted } from '../intercepted.js';
import { isOutermost } from '../method-wrapper.js';
import { Enclosure } from './enclosure.js';

/** On a method: one object for each of its `@Locked`. Nest's convention makes other decorators copy it. */
const METHOD_LOCKS = 'latchkey:methodLocks';

type OuterCall = {
  readonly locks: readonly object[];
  /** The locks whose methods the caller is in. */
  readonly entered: readonly object[];
  readonly enclosure: Enclosure;
};

const outerCalls = chainStore<readonly OuterCall[]>();

const locksOf = (method: object): readonly object[] => Reflect.getMetadata(METHOD_LOCKS, method) ?? [];

export type Outer = {
  /** The decorators and interceptors around this call. */
  readonly own: Enclosure | undefined;
  /** Those around earlier calls of the method, inside which this one is made. */
  readonly recursive: readonly Enclosure[];
};

/** @param wrapper locks the method */
export function outerEnclosures(wrapper: object): Outer {
  const calls =
    outerCalls.getStore()?.filter(({ locks, enclosure }) => enclosure.isOpen && locks.includes(wrapper)) ?? [];
  return {
    own: calls.find(({ entered }) => !entered.includes(wrapper))?.enclosure,
    recursive: calls.filter(({ entered }) => entered.includes(wrapper)).map(({ enclosure }) => enclosure),
  };
}

/** Runs the method that `wrapper` locks. If it or its task calls it again, that call may have a transaction of its own. */
export function insideOuterCalls<Result>(wrapper: object, method: () => Result): Result {
  const calls = outerCalls
    .getStore()
    ?.filter(({ enclosure }) => enclosure.isOpen)
    .map(({ locks, entered, enclosure }) => ({ locks, entered: [...new Set([...entered, wrapper])], enclosure }));
  return calls === undefined ? method() : outerCalls.run(calls, method);
}

/** Keeps the locks until the promise of `call` has settled. It rejects if one was lost before. */
function enclose<Result>(locks: readonly object[], call: () => Result): Result | Promise<unknown> {
  const enclosure = new Enclosure();
  const open = outerCalls.getStore()?.filter((each) => each.enclosure.isOpen) ?? [];
  let result: Result | undefined;
  try {
    result = outerCalls.run([...open, { locks, entered: [], enclosure }], call);
  } finally {
    if (!isThenable(result)) void enclosure.end();
  }
  if (!isThenable(result)) return result;
  return Promise.resolve(result).then(
    async (value) => {
      for (const error of await enclosure.end()) throw error;
      return value;
    },
    (error: unknown) => enclosure.end().then(() => Promise.reject(error)),
  );
}

const isThenable = (value: unknown): value is PromiseLike<unknown> => typeof Object(value).then === 'function';

const LOCKED_CLASS = 'latchkey:hasLockedMethods';

/** Call it from the decorator. The class is complete, with all its decorators, before any microtask runs. */
export function outlastDecorators(wrapper: object, target: object, key: string | symbol): void {
  Reflect.defineMetadata(METHOD_LOCKS, [...locksOf(wrapper), wrapper], wrapper);
  Reflect.defineMetadata(LOCKED_CLASS, true, target.constructor);
  void Promise.resolve().then(() => {
    const outer: ((...args: unknown[]) => unknown) | undefined = Object.getOwnPropertyDescriptor(target, key)?.value;
    if (outer === undefined || isOutermost(wrapper, target, key)) return;
    const locks = [wrapper];
    const value = intercepted(outer, (self, args) => enclose(locks, () => outer.apply(self, args)));
    Reflect.defineMetadata(METHOD_LOCKS, [...locksOf(outer), wrapper], value);
    Reflect.defineProperty(target, key, { value, configurable: true, writable: true });
  });
}

/** The outermost interceptor, because Nest registers those of the application after it has built all providers. */
@Injectable()
export class OutlastInterceptors implements NestInterceptor {
  constructor(
    @Inject(ApplicationConfig) config: ApplicationConfig,
    @Inject(DiscoveryService) discovery: DiscoveryService,
  ) {
    // An interceptor adds to the cost of every route.
    const hasLocks = discovery
      .getControllers()
      .some(({ metatype }) => metatype && Reflect.hasMetadata(LOCKED_CLASS, metatype));
    if (hasLocks) config.addGlobalInterceptor(this);
  }

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const locks = locksOf(context.getHandler());
    if (locks.length === 0) return next.handle();
    const values = enclose(locks, () => lastValueFrom(next.handle().pipe(toArray())));
    return from(values as Promise<unknown[]>).pipe(mergeAll());
  }
}
