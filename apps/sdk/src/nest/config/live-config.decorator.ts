import { Inject, type FactoryProvider } from '@nestjs/common';
import type { LiveConfig as LiveObject } from '../../config/live-config.js';
import { LatchkeyRuntime } from '../latchkey.runtime.js';
import { logger } from '../logging.js';
import { openLive, type LiveConfigOptions, type Namespaces } from './config-source.js';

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

export function liveConfigProvider(options: LiveConfigOptions): FactoryProvider<LiveConfig<object>> {
  const { namespace, path = '' } = options;
  return {
    provide: getLiveConfigToken(namespace, path),
    inject: [LatchkeyRuntime],
    useFactory: async (runtime: LatchkeyRuntime) => {
      const live = await runtime.closeIfStartFails(() => openLive(runtime.client, options));
      live.on('error', (error) =>
        logger.warn(`${String(namespace)}/${path} keeps its last good value: ${String(error)}`),
      );
      return live;
    },
  };
}
