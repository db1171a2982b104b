// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { importReleasedSdk, RELEASE_0_2 } from '../released-build.js';
import { expectEqualHashes, get, lead, replace, start } from './steps.js';
import { UpgradeLoad } from './upgrade-load.js';

const OLD = { entry: RELEASE_0_2.server };

describe('a rolling upgrade under load', { timeout: 600_000 }, () => {
  it.each(['postgres', 'embedded'] as const)(
    'replaces 0.2.0 on %s, which can return until the version is raised',
    async (storage) => {
      const cluster = await start(storage, OLD);
      await using load = new UpgradeLoad();
      await load.addClient((await importReleasedSdk(RELEASE_0_2)).connect, cluster.endpoints);
      await load.addClient(connect, cluster.endpoints);
      await replace(cluster, load, 'n1');
      await lead(cluster, 'n1');
      await replace(cluster, load, 'n2');
      await replace(cluster, load, 'n3', { settings: { LATCHKEY_MAX_CLUSTER_VERSION: '5' } });
      await replace(cluster, load, 'n1', OLD);
      await lead(cluster, 'n1');
      await replace(cluster, load, 'n3');
      await replace(cluster, load, 'n1');
      for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 9 });
      // The current SDK has kept asking; the released one has no instance.
      await expect
        .poll(async () => (await get(cluster, 'n1', '/v1/instances')).json())
        .toMatchObject({ instances: [{ pid: process.pid }] });
      await load.progress();
      await load.stopAndCheck();
      await expectEqualHashes(cluster);

      await cluster.stop('n2');
      cluster.startNode('n2', OLD);
      expect(await cluster.ended('n2')).toBe(4);
      expect(cluster.output('n2')).toMatch(/written by a newer Latchkey|has format 5/);
    },
  );
});
