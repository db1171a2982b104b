import { expect, it } from 'vitest';
import { callCli } from '../../../support/in-process-cli.js';
import { RELEASE_0_6 } from '../released-build.js';
import { clientOf, Pipeline, prepareNode, runAs, viewOf } from './pipeline.js';

it('a sync and one of 0.6 wait for each other, on a node of 0.6', async () => {
  await using cluster = await prepareNode();
  await runAs(cluster, 'old', RELEASE_0_6);
  await using client = await clientOf(cluster);
  const [pipeline, config] = [new Pipeline(cluster, RELEASE_0_6), client.config('orders')];
  const live = await config.live('');
  for (const [one, other] of [
    ['old', 'new'],
    ['new', 'old'],
  ] as const) {
    const first = pipeline.commit({ 'orders.yaml': `a: ${one}` }).syncs(one, 0, '--rollout', '100%', '--bake', '5s');
    await expect.poll(() => live.value).toEqual({ a: one });
    expect(await pipeline.commit({ 'orders.yaml': `a: ${one}\n${other}: 1` }).syncs(other)).toContain(
      'an earlier sync',
    );
    await first;
    expect(live.value).toEqual({ a: one, [other]: 1 });
  }
}, 120_000);

it('0.6 opens the store of a held cluster after a sync in steps', async () => {
  await using cluster = await prepareNode();
  const pipeline = new Pipeline(cluster, RELEASE_0_6);
  for (const [at, build] of (['old', 'held', 'old'] as const).entries()) {
    await runAs(cluster, build, RELEASE_0_6);
    pipeline.commit({ 'base.yaml': `a: ${at}`, 'orders.yaml': `b: ${at}` });
    expect(await pipeline.syncs('new', 0, '--rollout', '100%')).toContain(
      at === 0 ? '+ b = 0' : `b = ${at - 1} -> ${at}`,
    );
  }
}, 120_000);

it('what a cluster of 0.6 cannot do fails whole, and works after the upgrade', async () => {
  await using cluster = await prepareNode();
  const pipeline = new Pipeline(cluster, RELEASE_0_6);
  await runAs(cluster, 'old', RELEASE_0_6);
  for (const age of ['old', 'new'])
    await pipeline.commit({ 'base.yaml': `host: ${age}`, 'orders.yaml': `user: ${age}` }).syncs('old');
  expect((await pipeline.run('new', 'plan', '--exit-code', '--all-layers')).stderr).toContain('needs Latchkey 0.7');
  for (const build of ['old', 'held', 'new'] as const) {
    if (build !== 'old') await runAs(cluster, build, RELEASE_0_6);
    const { stdout, stderr } = await callCli(cluster.endpoints, ['config', 'undo', 'base', '--all', '--json']);
    expect(stdout + stderr).toContain(build === 'new' ? 'orders/user' : 'UPGRADE_REQUIRED');
    await using client = await clientOf(cluster);
    const age = build === 'new' ? 'old' : 'new';
    expect(await viewOf(client, 'base', 'orders')).toBe(JSON.stringify({ host: age, user: age }));
    expect((await callCli(cluster.endpoints, ['wait-safe-to-stop'])).stderr).toContain('may have no majority');
  }
}, 120_000);
