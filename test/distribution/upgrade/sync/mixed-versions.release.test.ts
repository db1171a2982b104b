import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { ServerCluster } from '../../../support/server-cluster.js';
import { isAtLeast } from '../../releases.js';
import { importReleasedSdk, RELEASE_0_5, RELEASES } from '../released-build.js';
import { clientOf, Pipeline, prepareNode, runAs, viewOf } from './pipeline.js';

const since = (version: string) => RELEASES.filter((release) => isAtLeast(release, version));

it.each(since('0.5.0'))(
  'takes turns with the command line of $version, through an upgrade that is held at first',
  async (release) => {
    await using cluster = await prepareNode();
    const pipeline = new Pipeline(cluster, release);
    let round = 0;
    for (const build of ['old', 'held', 'old', 'new'] as const) {
      await runAs(cluster, build, release);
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
      if (build === 'new' || isAtLeast(release, '0.6.0')) continue;
      const { stdout, stderr } = await pipeline.run('new', 'sync', '--source', 'shop', '--json');
      expect(stdout + stderr).toContain('UPGRADE_REQUIRED');
    }
  },
);

it.each(since('0.6.0'))('shares sources with the command line of $version, on the nodes of both', async (release) => {
  await using cluster = await prepareNode();
  const [platform, shop] = [new Pipeline(cluster, release), new Pipeline(cluster, release)];
  const [PLATFORM, SHOP] = [
    ['--source', 'platform'],
    ['--source', 'shop'],
  ] as const;
  let round = 0;
  for (const build of ['old', 'held', 'old', 'new'] as const) {
    await runAs(cluster, build, release);
    await using client = await clientOf(cluster);
    for (const [one, other] of [
      ['old', 'new'],
      ['new', 'old'],
    ] as const) {
      round += 1;
      const own = `banner: hi\nboth: 1\nshop${round}: 1`;
      await platform.commit({ 'base.yaml': `both: 1\nregion: ${round}` }).syncs(one, 0, ...PLATFORM);
      await shop.commit({ 'base.yaml': own }).syncs(other, 0, ...SHOP);
      if (round === 1) await client.config('base').set('banner', 'closed');
      expect(await viewOf(client, 'base')).toBe(`{"banner":"closed","both":1,"region":${round},"shop${round}":1}`);
      expect(await shop.commit({ 'base.yaml': `${own}\nregion: 0` }).syncs(one, 10, ...SHOP)).toContain('platform');
    }
  }
});

describe('on current nodes', () => {
  let cluster: ServerCluster;
  beforeAll(async () => runAs((cluster = await prepareNode()), 'new'));
  afterAll(() => cluster[Symbol.asyncDispose]());

  it.each([RELEASE_0_5])("the command line of $version leaves a named source's keys alone", async () => {
    await using client = await clientOf(cluster);
    await new Pipeline(cluster).commit({ 'shared.yaml': 'region: eu' }).syncs('new', 0, '--source', 'platform');
    await new Pipeline(cluster).commit({ 'shared.yaml': 'currency: EUR' }).syncs('old');
    await new Pipeline(cluster).commit({ 'shared.yaml': 'currency: EUR\nregion: us' }).syncs('old', 10, '--overwrite');
    expect(await viewOf(client, 'shared')).toBe('{"currency":"EUR","region":"eu"}');
  });

  it.each(since('0.2.0'))('an instance of $version sees each commit whole', async (release) => {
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

  it.each([RELEASE_0_5])(
    'an instance of $version is asked exactly, or the plan says that it was not',
    async (release) => {
      const pipeline = new Pipeline(cluster).commit({
        'early.yaml': 'max: 1\nhost: old',
        'late.yaml': 'max: 2\nuser: old',
      });
      await pipeline.syncs('new');
      await using client = await clientOf(cluster, (await importReleasedSdk(release)).connect);
      await client.layers(['early', 'late']).live('', { validate: z.looseObject({ max: z.int() }) });
      await pipeline
        .commit({ 'early.yaml': 'max: 1\nhost: new', 'late.yaml': 'max: many\nuser: new' })
        .syncs('new', 10);
      const plan = await pipeline
        .commit({ 'early.yaml': 'host: new', 'late.yaml': 'user: new' })
        .run('new', 'plan', '--json');
      expect(JSON.parse(plan.stdout).inexact).toHaveLength(1);
    },
  );
});
