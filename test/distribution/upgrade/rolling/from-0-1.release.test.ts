// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../support/cli.js';
import type { ServerCluster } from '../../../support/server-cluster.js';
import { importReleasedSdk, RELEASE_0_1, RELEASE_0_2 } from '../released-build.js';
import { expectEqualHashes, get, lead, replace, start } from './steps.js';
import { UpgradeLoad } from './upgrade-load.js';

const OLD = { entry: RELEASE_0_1.server };
const PREVIOUS = { entry: RELEASE_0_2.server };

const setSchema = (cluster: ServerCluster, id: string): Promise<Response> =>
  fetch(`${cluster.url(id)}/v1/config/app/schema`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ prefix: 'limits/', schema: { type: 'object' } }),
  });

describe('a rolling upgrade under load', { timeout: 600_000 }, () => {
  it('works beside 0.1.0, and beside 0.2.0 that is held at cluster version 4', async () => {
    const cluster = await start('postgres', OLD);
    await using load = new UpgradeLoad();
    await load.addClient((await importReleasedSdk()).connect, cluster.endpoints);
    await load.addClient(connect, cluster.endpoints);
    await load.progress();

    await replace(cluster, load, 'n1');
    await lead(cluster, 'n1');
    await replace(cluster, load, 'n2');
    await expect
      .poll(async () => (await get(cluster, 'n2', '/readyz')).json())
      .toEqual({
        status: 'ready',
        versionSkew: { clusterVersion: 4, supportedClusterVersion: 9, laggingMembers: ['n3'] },
      });
    expect((await runCli(cluster.endpoints, ['status'])).stderr).toContain('the cluster version is 4; 9 waits for n3');
    await lead(cluster, 'n3');
    await expect
      .poll(async () => (await setSchema(cluster, 'n2')).json())
      .toMatchObject({
        code: 'UPGRADE_REQUIRED',
        message: expect.stringContaining('n3 must be upgraded') as unknown,
      });

    // Even with no node of 0.1 left, one setting keeps the way back open.
    await replace(cluster, load, 'n3', { ...PREVIOUS, settings: { LATCHKEY_MAX_CLUSTER_VERSION: '4' } });
    await replace(cluster, load, 'n1', OLD);
    await lead(cluster, 'n1');
    await replace(cluster, load, 'n3');
    await expect.poll(() => cluster.status('n3')).toMatchObject({ clusterVersion: 4, laggingMembers: ['n1'] });

    await replace(cluster, load, 'n1');
    for (const id of cluster.ids) {
      await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 9, laggingMembers: [] });
    }
    await load.progress();
    await expect.poll(async () => (await setSchema(cluster, 'n2')).status).toBe(200);
    await load.stopAndCheck();
    await expectEqualHashes(cluster);
  });
});
