import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { narrowInGate, outsideGate } from '../../../support/gate.js';
import type { ServerCluster } from '../../../support/server-cluster.js';
import { isAtLeast, isPrevious } from '../../releases.js';
import { importReleasedSdk, RELEASE_0_5, RELEASES } from '../released-build.js';
import { clientOf, Pipeline, prepareNode, runAs, viewOf } from './pipeline.js';

const WITH_LAYERS = RELEASES.filter((release) => isAtLeast(release, '0.2.0'));

it('takes turns with the command line of 0.5.0, through an upgrade that is held at first', async () => {
  await using cluster = await prepareNode();
  const pipeline = new Pipeline(cluster);
  let round = 0;
  for (const build of ['old', 'held', ...outsideGate(['old'] as const), 'new'] as const) {
    await runAs(cluster, build);
    await using client = await clientOf(cluster);
    const live = await client.layers(['base', 'orders']).live('');
    for (const flags of [[], ['--rollout', '100%', '--bake', '10ms']])
      for (const cli of ['new', 'old'] as const) {
        round += 1;
        const own = round % 2 === 0 ? { even: round } : { odd: round };
        const base = `checkout: true\nbanner: hi\nround: ${round}`;
        await pipeline.commit({ 'base.yaml': base, 'orders.json': JSON.stringify(own) }).syncs(cli, 0, ...flags);
        if (round === 1)
          await client.config('base').apply([
            { key: 'checkout', value: false },
            { key: 'banner', delete: true },
          ]);
        else expect(live.value).toEqual({ checkout: false, round, ...own });
        await pipeline.commit({ 'base.yaml': base.replace('true', 'staff') }).syncs(cli, 10);
      }
    if (build === 'new') continue;
    const { stdout, stderr } = await pipeline.run('new', 'sync', '--source', 'shop', '--json');
    expect(stdout + stderr).toContain('UPGRADE_REQUIRED');
  }
}, 180_000);

describe('on current nodes', () => {
  let cluster: ServerCluster;
  beforeAll(async () => runAs((cluster = await prepareNode()), 'new'));
  afterAll(() => cluster[Symbol.asyncDispose]());

  it("the command line of 0.5.0 leaves a named source's keys alone", async () => {
    await using client = await clientOf(cluster);
    await new Pipeline(cluster).commit({ 'shared.yaml': 'region: eu' }).syncs('new', 0, '--source', 'platform');
    await new Pipeline(cluster).commit({ 'shared.yaml': 'currency: EUR' }).syncs('old');
    await new Pipeline(cluster).commit({ 'shared.yaml': 'currency: EUR\nregion: us' }).syncs('old', 10, '--overwrite');
    expect(await viewOf(client, 'shared')).toBe('{"currency":"EUR","region":"eu"}');
  });

  it.each(narrowInGate(WITH_LAYERS, isPrevious))('an instance of $version sees each commit whole', async (release) => {
    const [base, own] = [`base-${release.version}`, `orders-${release.version}`];
    const pipeline = new Pipeline(cluster);
    const sync = (round: number): Promise<string> =>
      pipeline.commit({ [`${base}.yaml`]: `host: ${round}`, [`${own}.yaml`]: `user: ${round}` }).syncs('new');
    await sync(0);
    await using client = await clientOf(cluster, (await importReleasedSdk(release)).connect);
    const validate = z.object({ host: z.int(), user: z.int() }).refine(({ host, user }) => host === user);
    const live = await client.layers([base, own]).live('', { validate });
    const errors: unknown[] = [];
    live.on('error', (error) => errors.push(error));
    for (const round of [1, 2, 3]) {
      await sync(round);
      await expect.poll(() => live.value).toEqual({ host: round, user: round });
    }
    expect(errors).toEqual([]);
  });

  it('an instance of 0.5.0 is asked exactly, or the plan says that it was not', async () => {
    const pipeline = new Pipeline(cluster).commit({
      'early.yaml': 'max: 1\nhost: old',
      'late.yaml': 'max: 2\nuser: old',
    });
    await pipeline.syncs('new');
    await using client = await clientOf(cluster, (await importReleasedSdk(RELEASE_0_5)).connect);
    await client.layers(['early', 'late']).live('', { validate: z.looseObject({ max: z.int() }) });
    await pipeline.commit({ 'early.yaml': 'max: 1\nhost: new', 'late.yaml': 'max: many\nuser: new' }).syncs('new', 10);
    const plan = await pipeline
      .commit({ 'early.yaml': 'host: new', 'late.yaml': 'user: new' })
      .run('new', 'plan', '--json');
    expect(JSON.parse(plan.stdout).inexact).toHaveLength(1);
  });
});
