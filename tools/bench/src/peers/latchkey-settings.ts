import type { ConfigClient } from '@latchkey/sdk';
import type { Settings } from './system.js';

type Stored = { readonly base64: string };

/** Settings that are followed with `live`. */
export class LatchkeySettings implements Settings {
  constructor(private readonly config: ConfigClient) {}

  insert(key: string, value: Uint8Array): Promise<unknown> {
    return this.put(key, value);
  }

  put(key: string, value: Uint8Array): Promise<unknown> {
    return this.config.set(key, { base64: Buffer.from(value).toString('base64') } satisfies Stored);
  }

  async watch(key: string, onValue: (value: Uint8Array) => void): Promise<void> {
    const live = await this.config.live<Stored>(key);
    live.on('change', ({ value }) => onValue(Buffer.from(value.base64, 'base64')));
  }
}
