// @module-tag postgres
import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { importReleasedSdk, RELEASE_0_3 } from '../released-build.js';
import { expectEqualHashes, lead, replace, start } from './steps.js';
import { UpgradeFleet } from './upgrade-fleet.js';
import { UpgradeLoad } from './upgrade-load.js';

const OLD = { entry: RELEASE_0_3.server };
const HELD = { settings: { LATCHKEY_MAX_CLUSTER_VERSION: '6' } };

describe('a rolling upgrade under load', { timeout: 600_000 }, () => {
  it.each(['postgres', 'embedded'] as const)(
    'replaces 0.3.0 on %s, returns to it and raises the version, during roll-outs',
    async (storage) => {
      const cluster = await start(storage, OLD);
      for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 6 });
      const released = await importReleasedSdk(RELEASE_0_3);
      await using load = new UpgradeLoad();
      await load.addClient(released.connect, cluster.endpoints);
      await load.addClient(connect, cluster.endpoints);
      await using fleet = new UpgradeFleet();
      await fleet.addInstance('canary', released.connect, cluster.endpoints);
      await fleet.addInstance('late', connect, cluster.endpoints);

      for (const [round, build] of [HELD, OLD, {}].entries()) {
        const clusterVersion = round === 2 ? 9 : 6;
        await fleet.rollOutDuring(round + 1, async () => {
          await replace(cluster, load, 'n1', build);
          await lead(cluster, 'n1');
          await replace(cluster, load, 'n2', build);
          await replace(cluster, load, 'n3', build);
          for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion });
        });
        const version = build === OLD ? RELEASE_0_3.version : VERSION;
        for (const id of cluster.ids) {
          expect(await cluster.status(id)).toMatchObject({ version });
          expect(cluster.output(id)).not.toMatch(/rejoin/);
        }
      }
      expect(await fleet.planVerdicts()).toEqual(['canary validated', 'late accepted']);
      await load.stopAndCheck();
      await expectEqualHashes(cluster);

      await cluster.stop('n2');
      cluster.startNode('n2', OLD);
      expect(await cluster.ended('n2')).toBe(4);
    },
  );
});
