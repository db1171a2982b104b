import {
  Global,
  Inject,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
  type OnModuleInit,
} from '@nestjs/common';
import { DiscoveryModule, ModulesContainer } from '@nestjs/core';
import { Latchkey } from '../../latchkey.js';
import { LatchkeyHealthIndicator } from '../health/latchkey.health.js';
import { OutlastInterceptors } from '../locks/outer-calls.js';
import { wrapOverrides } from '../method-wrapper.js';
import { LATCHKEY_OPTIONS, type LatchkeyModuleOptions } from '../module-options.js';
import { ClientFactory } from './client-factory.js';
import { FactoryResults } from './factory-results.js';
import { orderHooks } from './hook-order.js';
import { LatchkeyExplorer } from './latchkey.explorer.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import { Shutdown } from './shutdown.js';

/** Its hooks and those of `LatchkeyCoreModule` enclose the hooks of all other modules. */
@Module({})
class LatchkeyClosingModule implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  constructor(
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(LatchkeyExplorer) private readonly explorer: LatchkeyExplorer,
    @Inject(Shutdown) private readonly shutdown: Shutdown,
  ) {
    orderHooks(modules, LatchkeyClosingModule, 'last');
  }

  onApplicationBootstrap(): Promise<void> {
    this.shutdown.noteHoldsOfStart();
    return this.explorer.start();
  }

  onModuleDestroy(): Promise<void> {
    return this.shutdown.advance('last module: destroy');
  }

  onApplicationShutdown(): Promise<void> {
    return this.shutdown.advance('last module: shutdown');
  }
}

/** A static module, so an application has one client however often it imports `forRoot`. */
@Global()
@Module({
  imports: [DiscoveryModule, LatchkeyClosingModule],
  providers: [
    ClientFactory,
    {
      provide: Latchkey,
      inject: [ClientFactory, LATCHKEY_OPTIONS],
      useFactory: (factory: ClientFactory, options: LatchkeyModuleOptions) => {
        // Nest builds a class with a decorator only after the client, which its runtime needs.
        const { discovery } = factory;
        for (const { metatype } of [...discovery.getProviders(), ...discovery.getControllers()])
          wrapOverrides(metatype);
        return factory.connect(options);
      },
    },
    LatchkeyRuntime,
    FactoryResults,
    LatchkeyExplorer,
    LatchkeyHealthIndicator,
    OutlastInterceptors,
    Shutdown,
  ],
  exports: [Latchkey, ClientFactory, LatchkeyRuntime, LatchkeyExplorer, LatchkeyHealthIndicator, Shutdown],
})
export class LatchkeyCoreModule implements OnModuleInit, OnModuleDestroy, OnApplicationShutdown {
  constructor(
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(LatchkeyExplorer) private readonly explorer: LatchkeyExplorer,
    @Inject(Shutdown) private readonly shutdown: Shutdown,
  ) {
    orderHooks(modules, LatchkeyCoreModule, 'first');
  }

  onModuleInit(): Promise<void> {
    return this.explorer.prepare();
  }

  onModuleDestroy(): Promise<void> {
    return this.shutdown.advance('first module: destroy');
  }

  onApplicationShutdown(): Promise<void> {
    return this.shutdown.advance('first module: shutdown');
  }
}
