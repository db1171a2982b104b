import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { SmallDisk } from '../../support/small-disk.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const MIB = 1024 * 1024;
const DISK_BYTES = 4 * MIB;
const VALUE_BYTES = 64 * 1024;
const CLIENTS = 18;
const PATIENCE_MS = 60_000;

it('serves every new client while one node has no room for the snapshot that it needs', async (context) => {
  const mounted = await SmallDisk.mount(DISK_BYTES);
  if ('missing' in mounted) return context.skip(mounted.missing);
  await using disk = mounted;
  await using cluster = await ServerCluster.prepare({
    storage: 'embedded',
    settings: { LATCHKEY_SNAPSHOT_ENTRIES: '20' },
  });
  const startSmall = () => cluster.startNode('n1', { settings: { LATCHKEY_DATA_DIR: disk.directory } });
  startSmall();
  for (const id of ['n2', 'n3']) cluster.startNode(id);
  await cluster.leader();
  const { lastLogIndex } = await cluster.status('n1');
  await cluster.stop('n1');
  const writer = await connect({ endpoints: cluster.endpoints.slice(1) });
  for (let key = 0; key * VALUE_BYTES < 2 * DISK_BYTES; key += 1)
    await writer.kv.put(`large/${key}`, randomBytes(VALUE_BYTES));
  await writer.close();
  const leader = await cluster.leader();
  await waitFor(
    'a compacted log',
    async () => (await cluster.status(leader)).firstLogIndex > lastLogIndex + 20 || null,
  );
  startSmall();
  await waitFor('a failed snapshot', () => /snapshot from a peer: failed/.exec(cluster.output('n1')), PATIENCE_MS);

  const work = async (number: number): Promise<void> => {
    const client = await connect({ endpoints: cluster.endpoints });
    try {
      const lock = await client.lock(`lock-${number}`).acquire();
      await client.kv.put(`small/${number}`, 'value');
      await lock.release();
    } finally {
      await client.close();
    }
  };
  const outcomes = await Promise.allSettled(Array.from({ length: CLIENTS }, (_, number) => work(number)));
  expect(outcomes.filter(({ status }) => status === 'rejected')).toEqual([]);

  for (const path of ['/readyz', '/v1/kv?limit=1']) {
    const refusal = async () =>
      /cannot keep up with the leader/.exec(await (await fetch(cluster.url('n1') + path)).text());
    await waitFor(`${path} to name the cause`, refusal);
  }
});
