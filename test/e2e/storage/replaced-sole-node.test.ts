import { connect } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Variables } from '../../support/launcher/program.js';
import { createDatabase } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS } from '../../support/stalls.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

const FENCED_EXIT_CODE = 4;
const LONG_TTL_MS = 60_000;

const startNode = (storage: 'postgres' | 'embedded', settings: Variables = {}) =>
  ServerCluster.start({ size: 1, storage, settings });

async function clientOf({ endpoints }: ServerCluster, sessionTtlMs = LONG_TTL_MS) {
  const client = await connect({ endpoints, sessionTtlMs });
  onTestFinished(() => client.close());
  return client;
}

const isReadServed = (node: ServerCluster) =>
  fetch(`${node.url('n1')}/v1/kv/key`).then(
    ({ status }) => status < 500,
    () => false,
  );

describe('a cluster of one node whose process is replaced while it runs, FAILURE-MODES 33', () => {
  it('neither renews nor reads in a process that is cut from its database', { tags: ['postgres'] }, async () => {
    const direct = await createDatabase();
    const proxied = new URL(direct);
    await using proxy = await TcpProxy.into(proxied);
    await using old = await startNode('postgres', { LATCHKEY_DATABASE_URL: proxied.href });
    const first = await (await clientOf(old, SHORT_TTL_MS)).lock('job').acquire();
    expect(await isReadServed(old)).toBe(true);

    proxy.blackhole();
    await using replacement = await startNode('postgres', { LATCHKEY_DATABASE_URL: direct });
    const client = await clientOf(replacement);
    await client.kv.put('key', 'new');
    const read = isReadServed(old);
    const second = await client.lock('job').acquire();
    expect.soft(() => first.assertHeld()).toThrow();
    expect(await read).toBe(false);
    expect(second.fencingToken).toBeGreaterThan(first.fencingToken);

    proxy.pass();
    proxy.cut();
    expect(await old.ended('n1')).toBe(FENCED_EXIT_CODE);
    await client.close();
  });

  for (const storage of ['postgres', 'embedded'] as const) {
    const tags = storage === 'postgres' ? ['postgres'] : [];
    it(`serves no read in a healthy process once its replacement has written, on ${storage}`, { tags }, async () => {
      await using old = await startNode(storage);
      expect(await isReadServed(old)).toBe(true);
      await using replacement = await startNode(
        storage,
        storage === 'postgres'
          ? { LATCHKEY_DATABASE_URL: old.databaseUrl('n1') }
          : { LATCHKEY_DATA_DIR: old.dataDirectory('n1') },
      );
      const client = await clientOf(replacement);
      await client.kv.put('key', 'new');
      expect(await isReadServed(old)).toBe(false);
      expect(await old.ended('n1')).toBe(FENCED_EXIT_CODE);
      await client.close();
    });
  }
});
