import timers from 'node:timers';
import { CORES } from '../../client-internals.js';
import type { ConnectOptions } from '../../connect-options.js';
import { rethrowWithMissingGrants } from '../../jobs/access.js';
import { optionCheck } from '../../options/option-checks.js';
import { ClientFactory } from '../application/client-factory.js';
import { connectAtStart } from '../application/waiting-start.js';
import { connectOptionsOf } from '../module-options.js';
import { configGrants, openLive, SOURCE_RULES, withoutFile, type LiveConfigOptions } from './config-source.js';

// Captured at import, so that a test's fake timers do not stop the loader.
const { setImmediate } = timers;

const checkOptions = optionCheck<LiveConfigOptions>('latchkeyConfigLoader', SOURCE_RULES);

/**
 * Returns a factory for `ConfigModule.forRoot({ load })` or `registerAs` that reads the settings once, at start. It uses a connection
 * of its own, so `LatchkeyModule.forRootAsync` can depend on `ConfigService`. In a test, it follows `LatchkeyTestingModule` and an
 * override of `LATCHKEY_OPTIONS`. It takes no part in roll-outs, and calls no hook of options that it shares with `forFeature`.
 * @param connection pass a function to read variables that `ConfigModule` loads from a .env file
 */
export function latchkeyConfigLoader<Value extends object = Record<string, unknown>>(
  connection: ConnectOptions | (() => ConnectOptions),
  options: LiveConfigOptions<Value>,
): () => Promise<Value> {
  checkOptions(options);
  // `ConfigModule` injects nothing into a factory, but Nest calls it as a method of its provider.
  return async function (this: unknown): Promise<Value> {
    // Nest builds the `ClientFactory` in the same turn of the event loop.
    await new Promise((resolve) => setImmediate(resolve));
    const factory = ClientFactory.of(this);
    const { apply: _apply, health: _health, ...readOnce } = options;
    const source = factory?.hasTestBackend === true ? withoutFile(readOnce) : readOnce;
    const client = await connectAtStart({
      waitForCluster: source.lastKnownGoodFile === undefined,
      // A program may pass the options of its module.
      ...((await factory?.redirection()) ??
        connectOptionsOf(typeof connection === 'function' ? connection() : connection)),
    });
    const core = CORES.get(client);
    if (core !== undefined) core.config.readers.isLoader = true;
    try {
      const live = await openLive(client, { ...source, report: false });
      live.close();
      return live.value;
    } catch (error) {
      return await rethrowWithMissingGrants(error, client, () => configGrants(options));
    } finally {
      await client.close();
    }
  };
}
