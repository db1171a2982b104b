import { Global, Module, type DynamicModule } from '@nestjs/common';
import { checked, CHECKED_LATER, FUNCTION, optionCheck, REQUIRED_LIST } from '../options/option-checks.js';
import { ClientFactory } from './application/client-factory.js';
import { LatchkeyCoreModule } from './application/core.module.js';
import type { LiveConfigOptions } from './config/config-source.js';
import { liveConfigProvider } from './config/live-config.decorator.js';
import {
  ConfigurableModule,
  DECLARED_OPTIONS,
  LATCHKEY_OPTIONS,
  uniqueModuleProvider,
  type LatchkeyModuleAsyncOptions,
  type LatchkeyModuleOptions,
} from './module-options.js';

const checkAsync = optionCheck<LatchkeyModuleAsyncOptions>('LatchkeyModule.forRootAsync', {
  imports: CHECKED_LATER,
  inject: CHECKED_LATER,
  useFactory: FUNCTION,
  useClass: FUNCTION,
  useExisting: CHECKED_LATER,
  provideInjectionTokensFrom: CHECKED_LATER,
});

/** One instance for each `forRoot`. */
@Global()
@Module({
  imports: [LatchkeyCoreModule],
  providers: [
    {
      provide: 'LATCHKEY_ROOT',
      inject: [ClientFactory, LATCHKEY_OPTIONS],
      useFactory: (factory: ClientFactory, options: LatchkeyModuleOptions) => factory.declare(options),
    },
  ],
})
class LatchkeyOptionsModule extends ConfigurableModule {}

@Module({})
export class LatchkeyModule {
  /** Connects, provides `Latchkey` and `LatchkeyHealthIndicator` to all modules, and activates the decorators. Import it once. */
  static forRoot(options: LatchkeyModuleOptions): DynamicModule {
    return LatchkeyModule.forRootAsync({ useFactory: () => options });
  }

  /** Like `forRoot`, with options from `useFactory`, `useClass` or `useExisting`. */
  static forRootAsync(options: LatchkeyModuleAsyncOptions): DynamicModule {
    const { providers = [], ...module } = LatchkeyOptionsModule.registerAsync(checkAsync(options));
    for (const provider of providers) if ('useFactory' in provider) DECLARED_OPTIONS.add(provider.useFactory);
    const root = { ...module, providers: [...providers, uniqueModuleProvider()], exports: [LATCHKEY_OPTIONS] };
    return { module: LatchkeyModule, imports: [root] };
  }

  /** Loads settings for `@LiveConfig` before the providers that inject them are built. */
  static forFeature(configs: readonly LiveConfigOptions[]): DynamicModule {
    const providers = checked('LatchkeyModule.forFeature', 'configs', REQUIRED_LIST, configs).map(liveConfigProvider);
    return { module: LatchkeyModule, providers: [...providers, uniqueModuleProvider()], exports: providers };
  }
}
