import { Inject } from '@nestjs/common';
import { ClientFactory } from './application/client-factory.js';
import { LatchkeyRuntime } from './application/latchkey.runtime.js';
import { PendingRuntime } from './application/pending-runtime.js';
import { intercepted } from './intercepted.js';
import { callHolding, lockParameters, type HeldLock } from './locks/current-lock.js';

/** The property that holds the runtime. Nest quotes the symbol's description when the module is missing. */
const RUNTIME = Symbol('LatchkeyModule.forRoot(), or LatchkeyTestingModule in a test');
/** An own property that an object shares with its proxies. */
const IDENTITY = Symbol('identity');
const OVERRIDES = 'latchkey:overrides';
export const NEEDS_MODULE =
  'needs an application that imports LatchkeyModule.forRoot(), or LatchkeyTestingModule in a test';

/** The method that each of this module's wrappers calls. */
const originals = new WeakMap<object, object>();

export type Method = {
  readonly target: object;
  readonly key: string | symbol;
  readonly descriptor: PropertyDescriptor;
  /** Whether the decorator stands on a method that this one overrides. */
  readonly isOverride?: boolean;
};

export type MethodCall = {
  readonly runtime: LatchkeyRuntime;
  /** The same for an object and its proxies. */
  readonly instance: object;
  readonly args: readonly unknown[];
  /** Calls the original method. */
  readonly proceed: (held: HeldLock, isCurrent?: () => boolean) => Promise<unknown>;
};
export type Around = (call: MethodCall) => Promise<unknown>;
type Callable = (...args: unknown[]) => unknown;
type Check = (runtime: LatchkeyRuntime) => void;
type Visitor = Readonly<Record<'visit' | 'visitInstance', (object: object) => void>>;

export const labelOf = (target: object, key: string | symbol): string => `${target.constructor.name}.${String(key)}`;

/** Explains why the module would never see a property, an accessor or a static method. Null for an instance method. */
export function whyNoMethod(decorator: string, target: object, key: string | symbol): string | null {
  const isStatic = typeof target === 'function';
  if (!isStatic && isMethod(target, key)) return null;
  const label = labelOf(isStatic ? target.prototype : target, key);
  return `@${decorator} on ${label} needs an instance method, not a property or a static method`;
}

function isMethod(prototype: object | null, key: string | symbol): boolean {
  if (prototype === null) return false;
  const own = Object.getOwnPropertyDescriptor(prototype, key);
  return own === undefined ? isMethod(Object.getPrototypeOf(prototype), key) : typeof own.value === 'function';
}

/**
 * Routes every call of a method through `around`, keeping its name, length and metadata. Returns the new method.
 * @param check runs when an application that provides the class starts
 */
export function wrapMethod(
  { target, key, descriptor, isOverride = false }: Method,
  around: Around,
  check: Check = () => undefined,
): object {
  const original = descriptor.value as Callable;
  if (!Reflect.hasMetadata(RUNTIME, target)) injectRuntime(target);
  // Only its author knows whether an override's work around `super` is meant to run under the decorator.
  const inherits = `${labelOf(target, key)} is an override, so all of it runs under the decorator that it inherits. Repeat the decorator on it to confirm that, or give it another name`;
  const warn: Check = (runtime) => {
    if (isOverride) runtime.warnOnce(inherits);
  };
  Reflect.defineMetadata(RUNTIME, [...checksOf(target), check, warn], target);

  async function wrapper(this: { [RUNTIME]?: unknown } | undefined, ...args: unknown[]): Promise<unknown> {
    const found = this?.[RUNTIME] ?? findRuntime(this);
    const runtime =
      found instanceof PendingRuntime ? (found.runtime ?? (await found.wait(labelOf(target, key)))) : found;
    // A test double must behave the same whether or not an earlier application has had its class wrapped.
    if (isOverride && this !== undefined && !LatchkeyRuntime.isReal(runtime)) return original.apply(this, args);
    // A mock would resolve without calling the method.
    if (this === undefined || !LatchkeyRuntime.isReal(runtime))
      throw new Error(
        `${labelOf(target, key)} must be called on a provider or controller that Nest has built, and ${NEEDS_MODULE}`,
      );
    warn(runtime);
    const proceed = (held: HeldLock, isCurrent?: () => boolean): Promise<unknown> => {
      for (const index of lockParameters(target, key, isOverride)) args[index] = held;
      return callHolding({ held, isCurrent, label: labelOf(target, key) }, () => original.apply(this, args));
    };
    return around({ runtime, instance: identityOf(this), args, proceed });
  }

  Object.defineProperties(wrapper, { name: { value: original.name }, length: { value: original.length } });
  for (const name of Reflect.getMetadataKeys(original))
    Reflect.defineMetadata(name, Reflect.getMetadata(name, original), wrapper);
  originals.set(wrapper, original);
  return (descriptor.value = wrapper);
}

/** Whether only this module's decorators stand between the callers of a method and one of its wrappers. */
export function isOutermost(wrapper: object, target: object, key: string | symbol): boolean {
  let method: object | undefined = Reflect.get(target, key);
  while (method !== undefined && method !== wrapper) method = originals.get(method);
  return method !== undefined;
}

/** Has `wrap` called once for each override of the method that an application builds, because a decorator does not reach it. */
export function onOverride({ target, key }: Method, wrap: (override: Method) => void): void {
  const seen = new WeakSet<object>();
  /** @param self the `this` of every call, because a property is often called without one */
  const replace = (owner: object, method: object, self?: object): void => {
    const descriptor = { value: method as Callable };
    wrap({ target: owner, key, descriptor, isOverride: true });
    const wrapper = descriptor.value;
    if (wrapper === method) return;
    const value = intercepted(method, (receiver, args) => wrapper.apply(self ?? receiver, args), wrapper);
    originals.set(value, wrapper);
    Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  };
  const visit = (prototype: object): void => {
    if (!target.isPrototypeOf(prototype) || seen.has(prototype)) return;
    seen.add(prototype);
    visit(Object.getPrototypeOf(prototype));
    const method = ownValue(prototype, key);
    if (typeof method === 'function') replace(prototype, method);
  };
  const visitInstance = (instance: object): void => {
    const prototype: object = Object.getPrototypeOf(instance);
    if (!target.isPrototypeOf(prototype) || seen.has(identityOf(instance))) return;
    seen.add(identityOf(instance));
    visit(prototype);
    const own = ownValue(instance, key) ?? Reflect.get(instance, key);
    const method: Callable | undefined = isMethod(prototype, key) ? Reflect.get(prototype, key) : undefined;
    if (typeof own !== 'function' || own === method) return;
    // A proxy may make a new function at each read, which calls the method.
    if (method !== undefined && !Object.hasOwn(instance, key)) return;
    // A constructor can bind the override before it is wrapped.
    if (method !== undefined && own.name === `bound ${method.name}` && own.length === method.length)
      Reflect.set(instance, key, method.bind(instance));
    else replace(instance, own, instance);
  };
  Reflect.defineMetadata(OVERRIDES, [...visitorsOf(target), { visit, visitInstance }], target);
}

/** A proxy may wrap or bind what is read through it, but shows its target's descriptors as they are. */
const ownValue = (object: object, key: string | symbol): unknown => Object.getOwnPropertyDescriptor(object, key)?.value;

const identityOf = (instance: object): object => ownValue(instance, IDENTITY) ?? instance;

const visitorsOf = (target: object): readonly Visitor[] => Reflect.getMetadata(OVERRIDES, target) ?? [];

/** Wraps the overrides of a class before Nest builds it, because its constructor may hand one out as a listener. */
export function wrapOverrides(type: unknown): void {
  const prototype: object | undefined = typeof type === 'function' ? type.prototype : undefined;
  if (prototype) for (const { visit } of visitorsOf(prototype)) visit(prototype);
}

/** Property injection also reaches request-scoped and lazily loaded providers, and keeps two applications in one process apart. */
function injectRuntime(target: object): void {
  Inject(LatchkeyRuntime)(target, RUNTIME);
  Object.defineProperty(target, RUNTIME, {
    set(this: object, runtime: unknown): void {
      adopt(this, runtime);
    },
  });
}

/** Runs as soon as Nest has built the instance, because a route keeps the method that it finds before any hook. */
function adopt(instance: object, runtime: unknown): void {
  Reflect.defineProperty(instance, RUNTIME, { value: runtime, configurable: true, writable: true });
  if (!Object.hasOwn(instance, IDENTITY)) Reflect.defineProperty(instance, IDENTITY, { value: {}, configurable: true });
  for (const { visitInstance } of visitorsOf(instance)) visitInstance(instance);
}

/** Gives an instance its runtime, because Nest injects no properties into the result of `useFactory` or `useValue`. */
export function bindRuntime(instance: object, runtime: LatchkeyRuntime | PendingRuntime): void {
  if (checksOf(instance).length > 0) adopt(instance, runtime);
}

/** @throws if a decorator of the instance cannot work in this application */
export function checkDecorators(instance: object, runtime: LatchkeyRuntime): void {
  for (const check of checksOf(instance)) check(runtime);
}

const checksOf = (target: object): readonly Check[] => Reflect.getMetadata(RUNTIME, target) ?? [];

/** Finds the runtime for a provider that is called before Nest has injected its properties, as in a cycle of `forwardRef`. */
function findRuntime(instance: object | undefined): unknown {
  if (instance === undefined) return undefined;
  const runtime = ClientFactory.providerBeside(instance, LatchkeyRuntime);
  if (LatchkeyRuntime.isReal(runtime)) bindRuntime(instance, runtime);
  return runtime;
}
