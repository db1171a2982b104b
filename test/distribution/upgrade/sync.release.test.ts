// The released command line and the current one take turns on what the released node has stored.
import { expect, it } from 'vitest';
import { z } from 'zod';
import { clientOf, Pipeline, prepareNode, restart, viewOf } from '../../e2e/sync/pipeline.js';
import { importReleasedSdk, RELEASE } from './released-build.js';

const [OLD, NEW] = [RELEASE.cli, undefined];
const [PLATFORM, SHOP] = [
  ['--source', 'platform'],
  ['--source', 'shop'],
];

it('keeps hand edits and finds conflicts, with and without a roll-out', async () => {
  await using cluster = await prepareNode();
  const pipeline = new Pipeline(cluster);
  await restart(cluster, { entry: RELEASE.server });
  await pipeline.commit({ 'base.yaml': 'checkout: true\nbanner: hi' }).syncs(0, [], OLD);
  {
    await using person = await clientOf(cluster, (await importReleasedSdk()).connect);
    await person.config('base').set('checkout', false);
    await person.config('base').delete('banner');
  }
  await restart(cluster);
  await using client = await clientOf(cluster);
  const live = await client.layers(['base', 'orders']).live('');
  let round = 0;
  for (const flags of [[], ['--rollout', '100%', '--bake', '10ms']])
    for (const cli of [NEW, OLD]) {
      round += 1;
      const own = round % 2 === 0 ? { even: round } : { odd: round };
      const base = `checkout: true\nbanner: hi\nround: ${round}`;
      // The released command line takes steps without being told to.
      const all = cli === NEW && flags.length > 0 ? [...flags, '--allow-steps'] : flags;
      await pipeline.commit({ 'base.yaml': base, 'orders.json': JSON.stringify(own) }).syncs(0, all, cli);
      expect(live.value).toEqual({ checkout: false, round, ...own });
      await pipeline.commit({ 'base.yaml': base.replace('true', 'staff') }).syncs(10, [], cli);
    }
});

it('shares a namespace between two sources', async () => {
  await using cluster = await prepareNode();
  const [platform, shop] = [new Pipeline(cluster), new Pipeline(cluster)];
  const rounds = [
    [{ entry: RELEASE.server }, OLD, OLD],
    [{}, OLD, NEW],
    [{}, NEW, OLD],
  ] as const;
  for (const [round, [build, one, other]] of rounds.entries()) {
    await restart(cluster, build);
    await using client = await clientOf(cluster, (await importReleasedSdk()).connect);
    const own = `banner: hi\nboth: 1\nshop${round}: 1`;
    await platform.commit({ 'base.yaml': `both: 1\nregion: ${round}` }).syncs(0, PLATFORM, one);
    await shop.commit({ 'base.yaml': own }).syncs(0, SHOP, other);
    if (round === 0) await client.config('base').set('banner', 'closed');
    expect(await viewOf(client, 'base')).toBe(`{"banner":"closed","both":1,"region":${round},"shop${round}":1}`);
    expect(await shop.commit({ 'base.yaml': `${own}\nregion: 9` }).syncs(10, SHOP, one)).toContain('platform');
  }
});

it('shows each commit whole to a released instance', async () => {
  await using cluster = await prepareNode();
  await restart(cluster);
  const pipeline = new Pipeline(cluster);
  const sync = (round: number): Promise<string> =>
    pipeline.commit({ 'base.yaml': `host: ${round}`, 'orders.yaml': `user: ${round}` }).syncs();
  await sync(0);
  await using client = await clientOf(cluster, (await importReleasedSdk()).connect);
  const validate = z.object({ host: z.int(), user: z.int() }).refine(({ host, user }) => host === user);
  const live = await client.layers(['base', 'orders']).live('', { validate });
  const errors: unknown[] = [];
  live.on('error', (error) => errors.push(error));
  for (const round of [1, 2, 3]) {
    await sync(round);
    await expect.poll(() => live.value).toEqual({ host: round, user: round });
  }
  expect(errors).toEqual([]);
});
