import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { clusterVersionOf } from '../../releases.js';
import { importReleasedSdk, RELEASE } from '../released-build.js';
import { expectEqualHashes, lead, replace, start } from './steps.js';
import { UpgradeFleet } from './upgrade-fleet.js';
import { UpgradeLoad } from './upgrade-load.js';

export function testRollingUpgrade(storage: 'postgres' | 'embedded'): void {
  it(`replaces the release on ${storage} under load, returns to it and upgrades again, during roll-outs`, async () => {
    const old = { entry: RELEASE.server };
    const oldVersion = clusterVersionOf(RELEASE);
    const held = { settings: { LATCHKEY_MAX_CLUSTER_VERSION: String(oldVersion) } };
    const cluster = await start(storage, old);
    for (const id of cluster.ids)
      await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: oldVersion });
    const released = await importReleasedSdk();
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
        for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion });
      });
      for (const id of cluster.ids) {
        expect(await cluster.status(id)).toMatchObject({ version: build === old ? RELEASE.version : VERSION });
        expect(cluster.output(id)).not.toMatch(/rejoin/);
      }
      expect(await fleet.planVerdicts()).toEqual(['canary accepted', 'late accepted']);
    }
    await load.stopAndCheck();
    await expectEqualHashes(cluster);
  });
}
