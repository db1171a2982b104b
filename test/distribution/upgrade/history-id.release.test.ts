// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASE_0_1 } from './released-build.js';

it('keeps one history for released and current clients through a rolling upgrade and a restart', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'postgres' });
  for (const id of cluster.ids) cluster.startNode(id, { entry: RELEASE_0_1.server });
  await cluster.leader();
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 120_000, requestTimeoutMs: 60_000 };
  await using current = await connect(options);
  await using released = await (await importReleasedSdk()).connect(options);
  const watches = [current.kv.watch('k'), released.kv.watch('k')];
  await Promise.all(watches.map(({ opened }) => opened));
  const restart = async (ids: readonly string[]): Promise<void> => {
    await Promise.all(ids.map((id) => cluster.stop(id)));
    for (const id of ids) cluster.startNode(id);
    await cluster.leader();
    const { revision } = await released.kv.put('k', 'v');
    for (const watch of watches) expect((await watch.next()).value?.revision).toBe(revision);
  };
  const historyId = async (): Promise<unknown> => (await current.status()).node?.historyId;

  for (const id of cluster.ids) await restart([id]);
  await expect.poll(historyId).toBeTypeOf('string');
  const assigned = await historyId();
  await restart(cluster.ids);
  expect(await historyId()).toBe(assigned);
});
