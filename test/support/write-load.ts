import { connect, type TlsOptions } from '@latchkey/sdk';
import { Load } from './load.js';

const REQUEST_TIMEOUT_MS = 20_000;

export type WriteLoadOptions = {
  readonly clientCount?: number;
  /** After each write of a client; 0 = as fast as it goes. */
  readonly pauseMs?: number;
  readonly tls?: TlsOptions;
};

/** Clients that write, each one put after the other, each put under a key of its own: `load/<client>/<count>`. */
export class WriteLoad extends Load {
  /** Key → the value that was acknowledged. */
  readonly acknowledged = new Map<string, string>();

  static async start(
    endpoints: readonly string[],
    { clientCount = 4, pauseMs = 0, tls }: WriteLoadOptions = {},
  ): Promise<WriteLoad> {
    const clients = await Promise.all(
      Array.from({ length: clientCount }, () => connect({ endpoints, tls, requestTimeoutMs: REQUEST_TIMEOUT_MS })),
    );
    const load = new WriteLoad(clients);
    for (const [position, client] of clients.entries()) {
      const put = async (count: number): Promise<void> => {
        const key = `load/${position}/${count}`;
        await client.kv.put(key, String(count));
        load.acknowledged.set(key, String(count));
      };
      load.repeat(put, () => pauseMs);
    }
    return load;
  }

  get count(): number {
    return this.acknowledged.size;
  }
}
