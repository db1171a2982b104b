import { Inject, type FactoryProvider } from '@nestjs/common';
import { withEndpoints } from '@latchkey/text';
import { ListenerError, type LiveConfig as LiveObject } from '../../config/live-config.js';
import { checkLiveOptions } from '../../config/live/live-options.js';
import { hasCode } from '../../errors/latchkey-error.js';
import { optionCheck } from '../../options/option-checks.js';
import { ClientFactory } from '../application/client-factory.js';
import { LatchkeyRuntime } from '../application/latchkey.runtime.js';
import { failStart } from '../application/needed-grants.js';
import { logFailure, logger } from '../logging.js';
import { NEEDS_MODULE } from '../method-wrapper.js';
import {
  FEATURE_OPTIONS,
  openLive,
  SOURCE_RULES,
  withoutFile,
  type LiveConfigOptions,
  type Namespaces,
} from './config-source.js';
import { HOOKED_TOKENS, ProviderHooks } from './provider-hooks.js';

/** The injected object. It shares the decorator's name, so one import serves both. */
export type LiveConfig<Value extends object> = LiveObject<Value>;

/** Injects settings that `LatchkeyModule.forFeature` has registered, into a constructor parameter or a property. */
export function LiveConfig(namespace: Namespaces, path: string = ''): PropertyDecorator & ParameterDecorator {
  return Inject(getLiveConfigToken(namespace, path));
}

/** The injection token behind `@LiveConfig`. Its text makes Nest's error for a missing provider show what to import. */
export function getLiveConfigToken(namespace: Namespaces, path: string = ''): string {
  return `LatchkeyModule.forFeature([${JSON.stringify({ namespace, path })}])`;
}

const checkOptions = optionCheck<LiveConfigOptions>('LatchkeyModule.forFeature', SOURCE_RULES);

export function liveConfigProvider(options: LiveConfigOptions): FactoryProvider<LiveConfig<object>> {
  const { namespace, path = '', ...liveOptions } = checkOptions(options);
  const provider: FactoryProvider<LiveConfig<object>> = {
    provide: getLiveConfigToken(namespace, path),
    inject: [LatchkeyRuntime, ClientFactory],
    useFactory: async (runtime: LatchkeyRuntime, factory: ClientFactory) => {
      if (!LatchkeyRuntime.isReal(runtime)) throw new Error(`LatchkeyModule.forFeature() ${NEEDS_MODULE}`);
      const source = runtime.isUnitTest ? withoutFile(options) : options;
      const label = `${String(namespace)}/${path}`;
      const awaitsMethods = HOOKED_TOKENS.has(getLiveConfigToken(namespace, path)) && !runtime.hasStarted;
      if (awaitsMethods) runtime.readers?.holdBack(label);
      const hooks = new ProviderHooks(options, runtime, awaitsMethods);
      const live = await factory.closeIfStartFails(() => {
        checkLiveOptions(liveOptions);
        return openLive(runtime.client, { ...source, ...hooks.options }).catch((error: unknown) =>
          failStart(error, runtime, factory.discovery),
        );
      });
      const opened = { label, namespace, path, live, hooks };
      runtime.liveConfigs.push(opened);
      live.on('change', () => runtime.problems.clear(opened));
      live.on('error', (error) => {
        if (error instanceof ListenerError) logFailure(`a change listener of ${opened.label} failed`, error.cause);
        else if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED')) runtime.problems.report(opened, error);
        else logger.warn(`${opened.label} keeps its last good value: ${withEndpoints(String(error), error)}`);
      });
      return live;
    },
  };
  FEATURE_OPTIONS.set(provider.useFactory, options);
  return provider;
}
