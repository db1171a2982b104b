import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type * as Sdk from '@latchkey/sdk';
import type { Files } from './capture-data.js';

/** The files of a namespace, which leaves its secret out, and of layers, which keeps it. */
export async function captureLastKnownGood(sdk: typeof Sdk, url: string): Promise<Files> {
  const directory = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  const [plain, layered] = [join(directory, 'plain'), join(directory, 'layered')];
  const client = await sdk.connect({ endpoints: [url] });
  try {
    await client.config('base').set('db/hosts', ['a', 'ü']);
    await client.config('base').set('db/pool/size', 5);
    await client.config('base').set('db/password', 'correct horse', { secret: true });
    await client.config('production').set('db/pool/size', 50);
    await client.config('base').live('db', { reveal: true, lastKnownGoodFile: plain });
    await client
      .layers(['base', 'production'])
      .live('db', { reveal: true, lastKnownGoodFile: layered, lastKnownGoodSecrets: true });
    return { 'last-known-good.json': readFileSync(plain), 'last-known-good-layers.json': readFileSync(layered) };
  } finally {
    await client.close();
    rmSync(directory, { recursive: true });
  }
}
