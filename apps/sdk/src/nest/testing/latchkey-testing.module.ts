import { Global, Module, type DynamicModule, type Provider } from '@nestjs/common';
import { connect } from '../../connect.js';
import { checked, OBJECT, optionCheck } from '../../options/option-checks.js';
import { TEST_BACKEND, type Backend, type StartBackend } from '../application/client-factory.js';
import { LatchkeyCoreModule } from '../application/core.module.js';
import { LATCHKEY_OPTIONS, uniqueModuleProvider } from '../module-options.js';

export type LatchkeyTestingOptions = {
  /** The initial settings, by namespace and key: `{ payments: { 'limits/max': 5 } }`. */
  readonly settings?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
};

const checkOptions = optionCheck<LatchkeyTestingOptions>('LatchkeyTestingModule.forRoot', { settings: OBJECT });

/**
 * A module for unit tests, with real locks and settings that are kept in the test's own process. Each testing module
 * has its own. It replaces `LatchkeyModule.forRoot`, even where another imported module has that.
 */
@Global()
@Module({
  imports: [LatchkeyCoreModule],
  providers: [{ provide: LATCHKEY_OPTIONS, useValue: { endpoints: [] } }, backendProvider({})],
  exports: [LATCHKEY_OPTIONS],
})
export class LatchkeyTestingModule {
  static forRoot(options: LatchkeyTestingOptions = {}): DynamicModule {
    return { module: LatchkeyTestingModule, providers: [backendProvider(options), uniqueModuleProvider()] };
  }
}

function backendProvider(options: LatchkeyTestingOptions): Provider<StartBackend> {
  const { settings = {} } = checkOptions(options);
  return { provide: TEST_BACKEND, useValue: () => startBackend(settings) };
}

async function startBackend(settings: NonNullable<LatchkeyTestingOptions['settings']>): Promise<Backend> {
  // Loaded on demand, so that production code does not load a node.
  const { startCluster } = await import('../../../../../libs/testing/src/in-process-cluster.js');
  const cluster = await startCluster({ nodes: 1 }, { time: 'whileWaiting', random: Math.random });
  await using client = await connect(cluster.connectOptions);
  for (const [namespace, values] of Object.entries(settings))
    for (const [key, value] of Object.entries(
      checked('LatchkeyTestingModule.forRoot', `settings.${namespace}`, OBJECT, values),
    ))
      await client.config(namespace).set(key, value);
  return cluster;
}
