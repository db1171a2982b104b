import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { recordTelemetry } from '../../support/telemetry.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { RELEASE_0_1, RELEASE_0_2 } from './released-build.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 30_000 };

async function expectRollbacks(endpoint: string, namespace: string) {
  await using latchkey = await connect({ endpoints: [endpoint], ...PATIENT });
  const config = latchkey.config(namespace);
  const { revision: toRevision } = await config.set('a', 1);
  await config.set('a', 2);
  await config.set('later', 1);
  await config.rollback('a', { toRevision });
  await config.rollback('later', { toRevision });
  expect(await config.getAll()).toMatchObject([{ key: 'a', value: 1, version: 3 }]);

  const lease = await latchkey.lease({ ttlMs: 600_000 });
  const leased = await latchkey.kv.put(`config/${namespace}/a`, '7', { lease: lease.id });
  await config.set('a', 8);
  await config.rollback('a', { toRevision: leased.revision });
  expect(await config.get('a')).toMatchObject({ value: 7 });
}

it('rolls a key back on every build at cluster version 4, and names the upgrade that a lock kind needs', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'memory' });
  cluster.startNode('n1', { entry: RELEASE_0_1.server });
  cluster.startNode('n2', { entry: RELEASE_0_2.server });
  cluster.startNode('n3');
  await cluster.leader();
  for (const node of ['n1', 'n2', 'n3']) {
    await expectRollbacks(cluster.url(node), node);
    await using latchkey = await connect({ endpoints: [cluster.url(node)], ...PATIENT });
    const acquire = (permits: number) => latchkey.semaphore('pool', { permits }).acquire();
    await expect(acquire(2)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
    if (node !== 'n1') await expect(acquire(2_000_000)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
});

it('takes a traced lock on every build, and every build shows its owner', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'memory' });
  cluster.startNode('n1', { entry: RELEASE_0_1.server });
  cluster.startNode('n2', { entry: RELEASE_0_2.server });
  cluster.startNode('n3');
  await cluster.leader();
  const { spans } = recordTelemetry();
  for (const node of cluster.ids) {
    await using latchkey = await connect({ endpoints: [cluster.url(node)], ...PATIENT });
    await latchkey.lock(node).acquire({ owner: { node } });
    for (const url of cluster.endpoints)
      expect(await (await fetch(`${url}/v1/locks/${node}`)).json()).toMatchObject({ holders: [{ owner: { node } }] });
    await latchkey.election(node).campaign(1);
    expect(await latchkey.election(node).leader()).toMatchObject({ value: 1, instance: null });
  }
  expect(spans('latchkey.lock.wait')).toHaveLength(3);
});

it('rolls a key back on a 0.2 node at cluster version 5', async () => {
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  cluster.startNode('n1', { entry: RELEASE_0_2.server });
  await cluster.leader();
  await using latchkey = await connect({ endpoints: cluster.endpoints, ...PATIENT });
  // Waits for the cluster version.
  await latchkey.config('shop').setRetention({ versions: 10 });
  await expectRollbacks(cluster.url('n1'), 'shop');
});
