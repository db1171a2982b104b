// Nest injects no properties into the result of `useFactory` or `useValue`, and has no hook before it hands one to another provider.
import { isMap, isProxy, isSet } from 'node:util/types';
import { Inject, Injectable } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { bindRuntime } from '../method-wrapper.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import { PendingRuntime } from './pending-runtime.js';

type NestModule = NonNullable<InstanceWrapper['host']>;
/** Where Nest keeps a provider's instance for one context. */
type Slot = { readonly instance: unknown };

/** By the core module of each application. */
const runtimes = new WeakMap<NestModule, PendingRuntime>();
const bound = new WeakMap<Slot, object>();

/** Gives the runtime to each such result, also of a request or a lazily loaded module, so that its overrides get their decorators. */
@Injectable()
export class FactoryResults {
  // Nest reads every instance through this method. A provider would come too late, because Nest builds all of them at once.
  static {
    const read = Reflect.get(InstanceWrapper.prototype, 'getInstanceByContextId');
    InstanceWrapper.prototype.getInstanceByContextId = function (this: InstanceWrapper, ...args) {
      const slot = read.apply(this, args);
      if (this.isNotMetatype) bind(slot, this.host);
      return slot;
    };
  }

  constructor(@Inject(LatchkeyRuntime) runtime: LatchkeyRuntime, @Inject(ModulesContainer) modules: ModulesContainer) {
    runtimeAmong(modules.values())?.resolve(runtime);
  }
}

/** Undefined for an application without `LatchkeyModule`. */
function runtimeAmong(modules: Iterable<NestModule>): PendingRuntime | undefined {
  const core = [...modules].find(({ providers }) => providers.has(FactoryResults));
  if (core !== undefined && !runtimes.has(core)) runtimes.set(core, new PendingRuntime());
  return core && runtimes.get(core);
}

function bind(slot: Slot, module: NestModule | undefined): void {
  const { instance: result } = slot;
  if (!isObject(result) || bound.get(slot) === result) return;
  // The core module is global, so every other module imports it once Nest has scanned them all.
  const runtime = runtimeAmong(module?.imports ?? []);
  if (runtime === undefined) return;
  bound.set(slot, result);
  for (const instance of [result, ...membersOf(result)]) if (isObject(instance)) bindRuntime(instance, runtime);
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Nest has no providers with several values, so a factory returns those in a collection. No getter is called. */
function membersOf(result: object): Iterable<unknown> {
  if (isProxy(result)) return [];
  if (Array.isArray(result) || isMap(result) || isSet(result)) return result.values();
  if (Object.getPrototypeOf(result) !== Object.prototype) return [];
  return Object.values(Object.getOwnPropertyDescriptors(result)).map(({ value }) => value);
}
