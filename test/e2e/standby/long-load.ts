import { randomBytes } from 'node:crypto';
import { connect, type AddressInfo } from 'node:net';
import type { Latchkey } from '@latchkey/sdk';
import { expect, onTestFinished } from 'vitest';
import { queryOnce } from '../../support/postgres.js';
import { loopbackServer } from '../../support/tcp-proxy.js';

const VALUES = 64;
const VALUE_BYTES = 64 * 1024;
/** A connection may read an eighth of the store at once. */
const FREE_BYTES = (VALUES * VALUE_BYTES) / 8;
const CHECKPOINT_ENTRIES = 30;
export const FREQUENT_CHECKPOINTS = { LATCHKEY_SNAPSHOT_ENTRIES: String(CHECKPOINT_ENTRIES) };

/** Writes more than a `narrowLink` lets through, and waits until all that was written so far is in the checkpoint. */
export async function fillStore(client: Latchkey, databaseUrl: string): Promise<void> {
  await Promise.all(Array.from({ length: VALUES }, (_, at) => client.kv.put(`large/${at}`, randomBytes(VALUE_BYTES))));
  const [written] = await queryOnce(databaseUrl, 'SELECT last_index FROM latchkey.store');
  for (let count = 0; count < CHECKPOINT_ENTRIES; count += 1) await client.kv.put('small', 'x');
  const saved = `SELECT FROM latchkey.checkpoint WHERE snapshot_index >= ${Number(written?.['last_index'])}`;
  await expect.poll(() => queryOnce(databaseUrl, saved)).toHaveLength(1);
}

/** A link to the database on which the load of a filled store lasts until `widen`, on a machine of any speed. */
export async function narrowLink(databaseUrl: string): Promise<{ readonly url: string; widen(): void }> {
  const url = new URL(databaseUrl);
  const port = Number(url.port);
  const server = await loopbackServer();
  let waiting: (() => void)[] | null = [];
  server.on('connection', (client) => {
    const database = connect({ host: '127.0.0.1', port, noDelay: true });
    for (const socket of [client.setNoDelay(), database])
      socket.on('error', () => undefined).on('close', () => [client.destroy(), database.destroy()]);
    client.pipe(database).on('data', (chunk: Buffer) => {
      client.write(chunk);
      if (waiting === null || database.bytesRead < FREE_BYTES) return;
      database.pause();
      waiting.push(() => database.resume());
    });
  });
  onTestFinished(() => void server.close());
  // A TCP server's address is an object.
  url.port = String((server.address() as AddressInfo).port);
  return {
    url: url.href,
    widen: () => {
      for (const resume of waiting ?? []) resume();
      waiting = null;
    },
  };
}
