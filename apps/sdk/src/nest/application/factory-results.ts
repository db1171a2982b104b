// Nest injects no properties into the result of `useFactory` or `useValue`, and has no hook for one that it builds after the start.
import { isMap, isProxy, isSet } from 'node:util/types';
import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService, LazyModuleLoader } from '@nestjs/core';
import { FEATURE_OPTIONS } from '../config/config-source.js';
import { intercepted } from '../intercepted.js';
import { bindRuntime } from '../method-wrapper.js';
import { DECLARED_OPTIONS } from '../module-options.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';

/** Gives the runtime to each such result, also of a request or a lazily loaded module, so that its overrides get their decorators. */
@Injectable()
export class FactoryResults {
  readonly #factories = new WeakSet<object>();

  constructor(
    @Inject(LatchkeyRuntime) private readonly runtime: LatchkeyRuntime,
    @Inject(DiscoveryService) private readonly discovery: DiscoveryService,
    @Inject(LazyModuleLoader) loader: LazyModuleLoader,
  ) {
    this.#bindProviders();
    // A test may have replaced it.
    if (!(loader instanceof LazyModuleLoader)) return;
    const [load, loaded] = [loader.load.bind(loader), new WeakSet<object>()];
    loader.load = async (...args) => {
      const module = await load(...args);
      if (!loaded.has(module)) this.#bindProviders();
      loaded.add(module);
      return module;
    };
  }

  #bindProviders(): void {
    for (const provider of this.discovery.getProviders()) {
      if (!provider.isNotMetatype) continue;
      this.#bind(provider.instance);
      for (const host of provider.getStaticTransientInstances()) this.#bind(host?.instance);
      const factory = provider.metatype;
      // The factories of `forRoot` and `forFeature` are recognised by their identity.
      if (!factory || [this.#factories, DECLARED_OPTIONS, FEATURE_OPTIONS].some((known) => known.has(factory)))
        continue;
      provider.metatype = intercepted(factory, async (self, args) =>
        this.#bind(await Reflect.apply(factory, self, args)),
      );
      this.#factories.add(provider.metatype);
    }
  }

  #bind(result: unknown): unknown {
    if (isObject(result))
      for (const instance of [result, ...membersOf(result)])
        if (isObject(instance)) bindRuntime(instance, this.runtime);
    return result;
  }
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Nest has no providers with several values, so a factory returns those in a collection. No getter is called. */
function membersOf(result: object): Iterable<unknown> {
  if (isProxy(result)) return [];
  if (Array.isArray(result) || isMap(result) || isSet(result)) return result.values();
  if (Object.getPrototypeOf(result) !== Object.prototype) return [];
  return Object.values(Object.getOwnPropertyDescriptors(result)).map(({ value }) => value);
}
