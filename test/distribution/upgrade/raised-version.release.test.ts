// @module-tag postgres
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { RELEASE_0_1 } from './released-build.js';

const OLD = { entry: RELEASE_0_1.server };
const SETTING = '/v1/config/app/limit';
const PATIENCE = { timeout: 60_000, interval: 100 };

let cluster: ServerCluster;
const directory = scratchDirectory();

beforeAll(async () => {
  cluster = await ServerCluster.prepare({ storage: 'postgres', size: 1, settings: { LATCHKEY_SNAPSHOT_ENTRIES: '2' } });
  cluster.startNode('n1', OLD);
  await cluster.leader();
  await fetch(`${cluster.url('n1')}${SETTING}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: '{"value":1}',
  });
  await cli('backup', join(directory, 'old'));
  await cluster.stop('n1');
  cluster.startNode('n1');
  await waitFor('the raise', () => cluster.output('n1').includes('"clusterVersion":9') || null, PATIENCE.timeout);
  await cli('backup', join(directory, 'new'));
});

afterAll(() => cluster[Symbol.asyncDispose]());

async function cli(...args: string[]): Promise<void> {
  const { code, stderr } = await runCli([cluster.url('n1')], args);
  expect({ code, stderr }).toMatchObject({ code: 0 });
}

async function expectRestoreRefused(args: readonly string[]): Promise<void> {
  expect((await runCli([cluster.url('n1')], args, RELEASE_0_1.cli)).stderr).toContain('unknown section');
}

async function expectStoreRefused(nodes: ServerCluster, id: string): Promise<void> {
  nodes.startNode(id, OLD);
  expect(await nodes.ended(id)).toBe(4);
  expect(nodes.output(id)).toContain('the database was written by a newer Latchkey');
}

describe('a cluster whose version was raised', { timeout: 200_000 }, () => {
  // The released build dials only lesser ids, so this covers both directions.
  it.each(['n0', 'n4'])('refuses %s, which joins with the released build, until it is upgraded', async (id) => {
    await cluster.addNode(id, ['n1']);
    await cli('member', 'add', id, cluster.peerUrl(id));
    cluster.startNode(id, OLD);
    await expect.poll(() => cluster.output(id)).toMatch(/refused.*peer protocol version/);
    expect(await waitFor('its status', () => cluster.status(id))).toMatchObject({ appliedIndex: 0 });
    await cluster.stop(id);
    cluster.startNode(id);
    await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 9 });
    await cluster.stop(id);
    await expectStoreRefused(cluster, id);
  });

  it('keeps the released build off its stores, and loses nothing by the attempt', async () => {
    await cluster.kill('n1');
    await expectStoreRefused(cluster, 'n1');
    cluster.startNode('n1');
    await cluster.leader();
    expect((await fetch(`${cluster.url('n1')}${SETTING}`)).status).toBe(200);
  });

  it.each(['old', 'new'])('is restored from its %s backup at the newest version', async (backup) => {
    await using restored = await ServerCluster.prepare({ size: 1, settings: { LATCHKEY_CLUSTER_ID: 'restored' } });
    const target = ['--node-id', 'n1', '--cluster-id', 'restored', '--peers', restored.peers];
    const restore = ['restore', join(directory, backup), ...target, '--database-url', restored.databaseUrl('n1')];
    if (backup === 'new') await expectRestoreRefused(restore);
    await cli(...restore);
    if (backup === 'new') await expectStoreRefused(restored, 'n1');
    restored.startNode('n1');
    await expect.poll(() => restored.status('n1')).toMatchObject({ clusterVersion: 9, role: 'leader' });
    expect((await fetch(`${restored.url('n1')}${SETTING}`)).status).toBe(200);
  });
});
