import type { ConnectOptions } from '../../connect-options.js';
import { connect } from '../../connect.js';
import { openLive, type LiveConfigOptions } from './config-source.js';

/**
 * Returns a factory for `ConfigModule.forRoot({ load })` or `registerAs` that reads the settings once, at start. It uses a connection
 * of its own, so `LatchkeyModule.forRootAsync` can depend on `ConfigService`.
 * @param connection pass a function to read variables that `ConfigModule` loads from a .env file
 */
export function latchkeyConfigLoader<Value extends object = Record<string, unknown>>(
  connection: ConnectOptions | (() => ConnectOptions),
  options: LiveConfigOptions<Value>,
): () => Promise<Value> {
  return async () => {
    const client = await connect({
      waitForCluster: options.lastKnownGoodFile === undefined,
      ...(typeof connection === 'function' ? connection() : connection),
    });
    try {
      const live = await openLive(client, options);
      live.close();
      return live.value;
    } finally {
      await client.close();
    }
  };
}
