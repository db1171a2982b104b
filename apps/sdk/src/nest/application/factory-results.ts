// Nest injects no properties into the result of `useFactory` or `useValue`, and has no hook for one that it builds after the start.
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
    const load = loader.load.bind(loader);
    loader.load = (...args) => load(...args).finally(() => this.#bindProviders());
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

  #bind(instance: unknown): unknown {
    if (typeof instance === 'object' && instance !== null) bindRuntime(instance, this.runtime);
    return instance;
  }
}
