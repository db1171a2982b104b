import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { clusterVersionOf, isAtLeast } from '../../releases.js';
import { importReleasedSdk, type Release } from '../released-build.js';
import { expectEqualHashes, lead, replace, start } from './steps.js';
import { UpgradeFleet } from './upgrade-fleet.js';
import { UpgradeLoad } from './upgrade-load.js';

export function testRollingUpgrade(releases: readonly Release[], storages: readonly ('postgres' | 'embedded')[]): void {
  describe.each(releases.filter((release) => isAtLeast(release, '0.4.0')))(
    'a rolling upgrade from $version under load',
    { timeout: 600_000 },
    (release) => {
      it.each(storages)(
        'replaces it on %s, returns to it and raises the version, during roll-outs',
        async (storage) => {
          const old = { entry: release.server };
          const oldVersion = clusterVersionOf(release);
          const held = { settings: { LATCHKEY_MAX_CLUSTER_VERSION: String(oldVersion) } };
          const cluster = await start(storage, old);
          for (const id of cluster.ids)
            await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: oldVersion });
          const released = await importReleasedSdk(release);
          await using load = new UpgradeLoad();
          await load.addClient(released.connect, cluster.endpoints);
          await load.addClient(connect, cluster.endpoints);
          await using fleet = new UpgradeFleet();
          await fleet.addInstance('canary', released.connect, cluster.endpoints);
          await fleet.addInstance('late', connect, cluster.endpoints);

          for (const [round, build] of [held, old, {}].entries()) {
            const clusterVersion = round === 2 ? CURRENT_BEHAVIOUR : oldVersion;
            await fleet.rollOutDuring(round + 1, async () => {
              await replace(cluster, load, 'n1', build);
              await lead(cluster, 'n1');
              await replace(cluster, load, 'n2', build);
              await replace(cluster, load, 'n3', build);
              for (const id of cluster.ids)
                await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion });
            });
            for (const id of cluster.ids) {
              expect(await cluster.status(id)).toMatchObject({ version: build === old ? release.version : VERSION });
              expect(cluster.output(id)).not.toMatch(/rejoin/);
            }
            expect(await fleet.planVerdicts()).toEqual(['canary accepted', 'late accepted']);
          }
          await load.stopAndCheck();
          await expectEqualHashes(cluster);
        },
      );
    },
  );
}
