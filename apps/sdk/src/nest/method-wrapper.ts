import { Inject } from '@nestjs/common';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import { callHolding, lockParameters, type HeldLock } from './locks/current-lock.js';

const RUNTIME = Symbol('LatchkeyModule.forRoot()');

type MethodCall = {
  readonly runtime: LatchkeyRuntime;
  readonly args: readonly unknown[];
  /** Calls the original method. */
  readonly proceed: (held: HeldLock) => Promise<unknown>;
};

export const labelOf = (target: object, key: string | symbol): string => `${target.constructor.name}.${String(key)}`;

/** Routes every call of a method through `around`, keeping its name, length and metadata. */
export function wrapMethod(
  target: object,
  key: string | symbol,
  descriptor: PropertyDescriptor,
  around: (call: MethodCall) => Promise<unknown>,
): void {
  const original = descriptor.value as (...args: unknown[]) => unknown;
  // Property injection also reaches request-scoped and lazily loaded providers, and keeps two applications in one process apart.
  if (!Reflect.hasMetadata(RUNTIME, target)) Inject(LatchkeyRuntime)(target, RUNTIME);
  Reflect.defineMetadata(RUNTIME, true, target);

  async function wrapper(this: { [RUNTIME]?: LatchkeyRuntime } | undefined, ...args: unknown[]): Promise<unknown> {
    const runtime = this?.[RUNTIME];
    if (runtime === undefined)
      throw new Error(
        `${labelOf(target, key)} must be called on a provider or controller that Nest has built, in an application that imports LatchkeyModule.forRoot()`,
      );
    const proceed = (held: HeldLock): Promise<unknown> => {
      for (const index of lockParameters(target, key)) args[index] = held;
      return callHolding(held, labelOf(target, key), () => original.apply(this, args));
    };
    return around({ runtime, args, proceed });
  }

  Object.defineProperties(wrapper, { name: { value: original.name }, length: { value: original.length } });
  for (const name of Reflect.getMetadataKeys(original))
    Reflect.defineMetadata(name, Reflect.getMetadata(name, original), wrapper);
  descriptor.value = wrapper;
}

/** Nest injects no properties into the result of `useFactory` or `useValue`. */
export function bindRuntime(instance: object, runtime: LatchkeyRuntime): void {
  if (Reflect.hasMetadata(RUNTIME, instance))
    Reflect.defineProperty(instance, RUNTIME, { value: runtime, enumerable: false, configurable: true });
}
