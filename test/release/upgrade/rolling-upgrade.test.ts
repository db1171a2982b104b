// @module-tag postgres
import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASE_0_1, RELEASE_0_2, RELEASE_0_3, RELEASE_0_4 } from './released-build.js';
import { UpgradeFleet } from './upgrade-fleet.js';
import { UpgradeLoad } from './upgrade-load.js';

const OLD = { entry: RELEASE_0_1.server };
const PREVIOUS = { entry: RELEASE_0_2.server };
const LATEST = { entry: RELEASE_0_3.server };
/** Short, so that each build restarts from the other's checkpoints and installs its snapshots. */
const SETTINGS = { LATCHKEY_SNAPSHOT_ENTRIES: '20' };

const HELD = { settings: { LATCHKEY_MAX_CLUSTER_VERSION: '6' } };

let cluster: ServerCluster;

async function start(
  storage: 'postgres' | 'embedded',
  builds: readonly Parameters<ServerCluster['startNode']>[1][],
): Promise<void> {
  cluster = await ServerCluster.prepare({ storage, settings: SETTINGS });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  for (const [position, id] of cluster.ids.entries()) cluster.startNode(id, builds[position]);
  await cluster.leader();
}

const get = (id: string, path: string): Promise<Response> => fetch(`${cluster.url(id)}${path}`);

const setSchema = (id: string): Promise<Response> =>
  fetch(`${cluster.url(id)}/v1/config/app/schema`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ prefix: 'limits/', schema: { type: 'object' } }),
  });

async function lead(to: string): Promise<void> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ to }) };
  await expect.poll(async () => (await fetch(`${cluster.url(to)}/v1/leadership/transfer`, request)).ok).toBe(true);
}

async function replace(
  load: UpgradeLoad,
  id: string,
  build: Parameters<ServerCluster['startNode']>[1] = {},
): Promise<void> {
  expect(await cluster.stop(id)).toBe(0);
  await load.progress();
  cluster.startNode(id, build);
  await expect.poll(async () => (await get(id, '/readyz')).status).toBe(200);
  await load.progress();
  await load.whilePaused(expectEqualHashes);
}

async function expectEqualHashes(): Promise<void> {
  expect(new Set((await cluster.settled()).map(({ stateHash }) => stateHash)).size).toBe(1);
  for (const id of cluster.runningIds) {
    expect(await (await get(id, '/metrics')).text()).toMatch(/^latchkey_state_hash_mismatches_total 0$/m);
  }
}

describe('a rolling upgrade under load', { timeout: 600_000 }, () => {
  it.each(['postgres', 'embedded'] as const)(
    'replaces 0.4.0 on %s and returns to it, during roll-outs',
    async (storage) => {
      const old = { entry: RELEASE_0_4.server };
      await start(storage, [old, old, old]);
      for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 7 });
      const released = await importReleasedSdk(RELEASE_0_4);
      await using load = new UpgradeLoad();
      await load.addClient(released.connect, cluster.endpoints);
      await load.addClient(connect, cluster.endpoints);
      await using fleet = new UpgradeFleet();
      await fleet.addInstance('canary', released.connect, cluster.endpoints);
      await fleet.addInstance('late', connect, cluster.endpoints);

      for (const [round, build] of [{}, old].entries()) {
        await fleet.rollOutDuring(round + 1, async () => {
          await replace(load, 'n1', build);
          await lead('n1');
          await replace(load, 'n2', build);
          await replace(load, 'n3', build);
        });
        for (const id of cluster.ids) {
          expect(await cluster.status(id)).toMatchObject({ version: build === old ? RELEASE_0_4.version : VERSION });
          expect(cluster.output(id)).not.toMatch(/rejoin/);
        }
        expect(await fleet.planVerdicts()).toEqual(['canary accepted', 'late accepted']);
      }
      await load.stopAndCheck();
      await expectEqualHashes();
    },
  );

  it.each(['postgres', 'embedded'] as const)(
    'replaces 0.3.0 on %s, returns to it and raises the version, during roll-outs',
    async (storage) => {
      await start(storage, [LATEST, LATEST, LATEST]);
      for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 6 });
      const released = await importReleasedSdk(RELEASE_0_3);
      await using load = new UpgradeLoad();
      await load.addClient(released.connect, cluster.endpoints);
      await load.addClient(connect, cluster.endpoints);
      await using fleet = new UpgradeFleet();
      await fleet.addInstance('canary', released.connect, cluster.endpoints);
      await fleet.addInstance('late', connect, cluster.endpoints);

      for (const [round, build] of [HELD, LATEST, {}].entries()) {
        const clusterVersion = round === 2 ? 7 : 6;
        await fleet.rollOutDuring(round + 1, async () => {
          await replace(load, 'n1', build);
          await lead('n1');
          await replace(load, 'n2', build);
          await replace(load, 'n3', build);
          for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion });
        });
        const version = build === LATEST ? RELEASE_0_3.version : VERSION;
        for (const id of cluster.ids) {
          expect(await cluster.status(id)).toMatchObject({ version });
          expect(cluster.output(id)).not.toMatch(/rejoin/);
        }
      }
      expect(await fleet.planVerdicts()).toEqual(['canary validated', 'late accepted']);
      await load.stopAndCheck();
      await expectEqualHashes();

      await cluster.stop('n2');
      cluster.startNode('n2', LATEST);
      expect(await cluster.ended('n2')).toBe(4);
    },
  );

  it.each(['postgres', 'embedded'] as const)(
    'replaces 0.2.0 on %s, which can return until the version is raised',
    async (storage) => {
      await start(storage, [PREVIOUS, PREVIOUS, PREVIOUS]);
      await using load = new UpgradeLoad();
      await load.addClient((await importReleasedSdk(RELEASE_0_2)).connect, cluster.endpoints);
      await load.addClient(connect, cluster.endpoints);
      await replace(load, 'n1');
      await lead('n1');
      await replace(load, 'n2');
      await replace(load, 'n3', { settings: { LATCHKEY_MAX_CLUSTER_VERSION: '5' } });
      await replace(load, 'n1', PREVIOUS);
      await lead('n1');
      await replace(load, 'n3');
      await replace(load, 'n1');
      for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 7 });
      // The current SDK has kept asking; the released one has no instance.
      await expect
        .poll(async () => (await get('n1', '/v1/instances')).json())
        .toMatchObject({ instances: [{ pid: process.pid }] });
      await load.progress();
      await load.stopAndCheck();
      await expectEqualHashes();

      await cluster.stop('n2');
      cluster.startNode('n2', PREVIOUS);
      expect(await cluster.ended('n2')).toBe(4);
      expect(cluster.output('n2')).toMatch(/written by a newer Latchkey|has format 3/);
    },
  );

  it('works beside 0.1.0, and beside 0.2.0 that is held at cluster version 4', async () => {
    await start('postgres', [OLD, OLD, OLD]);
    await using load = new UpgradeLoad();
    await load.addClient((await importReleasedSdk()).connect, cluster.endpoints);
    await load.addClient(connect, cluster.endpoints);
    await load.progress();

    await replace(load, 'n1');
    await lead('n1');
    await replace(load, 'n2');
    await expect
      .poll(async () => (await get('n2', '/readyz')).json())
      .toEqual({
        status: 'ready',
        versionSkew: { clusterVersion: 4, supportedClusterVersion: 7, laggingMembers: ['n3'] },
      });
    expect((await runCli(cluster.endpoints, ['status'])).stderr).toContain('the cluster version is 4; 7 waits for n3');
    await lead('n3');
    await expect
      .poll(async () => (await setSchema('n2')).json())
      .toMatchObject({
        code: 'UPGRADE_REQUIRED',
        message: expect.stringContaining('n3 must be upgraded') as unknown,
      });

    // Even with no node of 0.1 left, one setting keeps the way back open.
    await replace(load, 'n3', { ...PREVIOUS, settings: { LATCHKEY_MAX_CLUSTER_VERSION: '4' } });
    await replace(load, 'n1', OLD);
    await lead('n1');
    await replace(load, 'n3');
    await expect.poll(() => cluster.status('n3')).toMatchObject({ clusterVersion: 4, laggingMembers: ['n1'] });

    await replace(load, 'n1');
    for (const id of cluster.ids) {
      await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 7, laggingMembers: [] });
    }
    await load.progress();
    await expect.poll(async () => (await setSchema('n2')).status).toBe(200);
    await load.stopAndCheck();
    await expectEqualHashes();
  });
});
