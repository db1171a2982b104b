import { Global, Module, type DynamicModule } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { connect } from '../connect.js';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { Latchkey } from '../latchkey.js';
import type { LiveConfigOptions } from './config/config-source.js';
import { liveConfigProvider } from './config/live-config.decorator.js';
import { LatchkeyExplorer } from './latchkey.explorer.js';
import { LatchkeyHealthIndicator } from './latchkey.health.js';
import { LatchkeyRuntime } from './latchkey.runtime.js';
import {
  ConfigurableModule,
  LATCHKEY_OPTIONS,
  type LatchkeyModuleAsyncOptions,
  type LatchkeyModuleOptions,
} from './module-options.js';

const MAX_SHUTDOWN_TIMEOUT_MS = 24 * 60 * 60 * 1000;

@Global()
@Module({
  imports: [DiscoveryModule],
  providers: [
    { provide: Latchkey, useFactory: connectClient, inject: [LATCHKEY_OPTIONS] },
    LatchkeyRuntime,
    LatchkeyExplorer,
    LatchkeyHealthIndicator,
  ],
  exports: [Latchkey, LatchkeyRuntime, LatchkeyHealthIndicator],
})
class LatchkeyCoreModule extends ConfigurableModule {}

@Module({})
export class LatchkeyModule {
  /** Connects, provides `Latchkey` and `LatchkeyHealthIndicator` to all modules, and activates the decorators. Import it once. */
  static forRoot(options: LatchkeyModuleOptions): DynamicModule {
    return LatchkeyModule.forRootAsync({ useFactory: () => options });
  }

  /** Like `forRoot`, with options from `useFactory`, `useClass` or `useExisting`. */
  static forRootAsync(options: LatchkeyModuleAsyncOptions): DynamicModule {
    return { module: LatchkeyModule, imports: [LatchkeyCoreModule.registerAsync(options)] };
  }

  /** Loads settings for `@LiveConfig` before the providers that inject them are built. */
  static forFeature(configs: readonly LiveConfigOptions[]): DynamicModule {
    const providers = configs.map(liveConfigProvider);
    // Nest 10 merges dynamic modules that serialize alike, even if their factories use different validators.
    const identity = { provide: 'LATCHKEY_FEATURE_ID', useValue: crypto.randomUUID() };
    return { module: LatchkeyModule, providers: [...providers, identity], exports: providers };
  }
}

function connectClient({ shutdownTimeoutMs = 0, ...options }: LatchkeyModuleOptions): Promise<Latchkey> {
  if (!Number.isInteger(shutdownTimeoutMs) || shutdownTimeoutMs < 0 || shutdownTimeoutMs > MAX_SHUTDOWN_TIMEOUT_MS)
    throw new InvalidArgumentError(
      `shutdownTimeoutMs must be whole milliseconds from 0 to ${MAX_SHUTDOWN_TIMEOUT_MS}`,
      { details: { field: 'shutdownTimeoutMs' } },
    );
  return connect(options);
}
