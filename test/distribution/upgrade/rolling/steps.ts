// The steps of a rolling upgrade, each with the checks that must hold after it.
import { expect, onTestFinished } from 'vitest';
import { ServerCluster } from '../../../support/server-cluster.js';
import type { UpgradeLoad } from './upgrade-load.js';

/** Without an `entry`, the current build. */
type Build = Parameters<ServerCluster['startNode']>[1];

/** Short, so that each build restarts from the other's checkpoints and installs its snapshots. */
const SETTINGS = { LATCHKEY_SNAPSHOT_ENTRIES: '20' };

export async function start(storage: 'postgres' | 'embedded', build: Build): Promise<ServerCluster> {
  const cluster = await ServerCluster.prepare({ storage, settings: SETTINGS });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  for (const id of cluster.ids) cluster.startNode(id, build);
  await cluster.leader();
  return cluster;
}

const get = (cluster: ServerCluster, id: string, path: string): Promise<Response> => fetch(`${cluster.url(id)}${path}`);

export async function lead(cluster: ServerCluster, to: string): Promise<void> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ to }) };
  await expect.poll(async () => (await fetch(`${cluster.url(to)}/v1/leadership/transfer`, request)).ok).toBe(true);
}

export async function replace(cluster: ServerCluster, load: UpgradeLoad, id: string, build: Build = {}): Promise<void> {
  expect(await cluster.stop(id)).toBe(0);
  await load.progress();
  cluster.startNode(id, build);
  await expect.poll(async () => (await get(cluster, id, '/readyz')).status).toBe(200);
  await load.progress();
  await load.whilePaused(() => expectEqualHashes(cluster));
}

export async function expectEqualHashes(cluster: ServerCluster): Promise<void> {
  expect(new Set((await cluster.settled()).map(({ stateHash }) => stateHash)).size).toBe(1);
  for (const id of cluster.runningIds) {
    expect(await (await get(cluster, id, '/metrics')).text()).toMatch(/^latchkey_state_hash_mismatches_total 0$/m);
  }
}
