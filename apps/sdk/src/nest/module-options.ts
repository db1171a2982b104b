import {
  ConfigurableModuleBuilder,
  type ConfigurableModuleAsyncOptions,
  type ConfigurableModuleCls,
} from '@nestjs/common';
import type { ConnectOptions } from '../connect-options.js';

/** The injection token of the module's options. Override it in tests. */
export const LATCHKEY_OPTIONS = 'LATCHKEY_OPTIONS';

export type LatchkeyModuleOptions = ConnectOptions & {
  /** How long shutdown waits for decorated methods before it releases their locks anyway. Default 20,000. */
  readonly shutdownTimeoutMs?: number;
};

export interface LatchkeyOptionsFactory {
  createLatchkeyOptions(): LatchkeyModuleOptions | Promise<LatchkeyModuleOptions>;
}

export type LatchkeyModuleAsyncOptions = ConfigurableModuleAsyncOptions<LatchkeyModuleOptions, 'createLatchkeyOptions'>;

export const ConfigurableModule: ConfigurableModuleCls<LatchkeyModuleOptions, 'register', 'createLatchkeyOptions'> =
  new ConfigurableModuleBuilder<LatchkeyModuleOptions>({ optionsInjectionToken: LATCHKEY_OPTIONS })
    .setFactoryMethodName('createLatchkeyOptions')
    .build().ConfigurableModuleClass;
