// Generated histories of writes that are not awaited, between failovers, partitions and slow links.
import type { Latchkey } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { Fleet } from '../live/fleet.js';
import { slowLinks } from '../live/slow-links.js';

const STEPS = 60;
const SEEDS = Array.from({ length: 16 }, (_, at) => at + 1);

const WRITES: ((client: Latchkey, key: string, count: number) => Promise<{ revision: number }>)[] = [
  (client, key, count) => client.kv.put(key, `${count}`),
  (client, key, count) => client.config('order').set(key, count),
  // A reader checks this one first.
  (client, key, count) => client.config('app').set(`limits/${key}`, count),
];

/** All but the first plan first. */
const PLANNED: typeof WRITES = [
  (client, key, count) => client.config('app').set(`limits/${key}`, count),
  (client, key, count) => client.config('app').set(`limits/${key}`, count, { replace: true }),
  (client, key, count) => client.config('app').apply([{ key: `limits/${key}`, value: count }], { strict: true }),
  (client, key, count) => client.config('app').set(`limits/other-${key}`, count, { strict: true }),
  (client, key, count) => client.config('order').set(key, count, { replace: true }),
];
const HISTORIES = [
  ...SEEDS.map((seed) => [seed, 'plain', WRITES] as const),
  ...SEEDS.slice(0, 6).map((seed) => [seed, 'planned', PLANNED] as const),
];

it.each(HISTORIES)(
  "stores each client's writes in the order of its calls, in history %i of %s writes",
  async (seed, _name, kinds) => {
    const random = seededRandom(seed, 'write order');
    const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] ?? expect.fail();
    const links = slowLinks();
    const fleet = await Fleet.start({ nodes: 3 });
    const { cluster } = fleet;
    await fleet.add();
    const clients = [await fleet.connectTo(pick(cluster.nodeIds)), await fleet.finish(cluster.connect())];
    const writes = clients.map((): Promise<number | null>[] => []);
    let killed: string | null = null;
    const repair = async () => {
      links.release();
      await fleet.finish(cluster.heal());
      if (killed !== null) await fleet.finish(cluster.restart(killed));
      killed = null;
    };
    const faults = [
      async () => void (killed = await cluster.killLeader()),
      () => cluster.partition([pick(cluster.nodeIds)]),
      () => cluster.partition(pick(clients)),
      () => {
        const slow = pick(cluster.nodeIds);
        links.hold((_to, from) => from === slow);
      },
    ];

    for (let step = 0; step < STEPS; step += 1) {
      if (step % 20 === 0) await repair();
      for (const [at, client] of clients.entries())
        for (let left = pick([0, 1, 3]); left > 0; left -= 1)
          writes[at]?.push(
            pick(kinds)(client, `k${at}`, step * 10 + left).then(
              ({ revision }) => revision,
              () => null,
            ),
          );
      if (step % 20 === 5) void Promise.resolve(pick(faults)()).catch(() => null);
      await fleet.pass(pick([0, 1, 10, 100, 400]));
    }
    await repair();

    for (const own of writes) {
      const revisions = (await fleet.finish(Promise.all(own))).filter((each) => each !== null);
      expect(revisions.length).toBeGreaterThan(own.length / 2);
      expect(revisions.filter((revision, at) => revision <= (revisions[at - 1] ?? 0))).toEqual([]);
    }
  },
);

it('keeps the place of an undo while it looks up the last change', async () => {
  const fleet = await Fleet.start();
  await fleet.set(2);
  const writes = [fleet.config.undo(), fleet.config.set('limits/max', 2), fleet.config.set('limits/max', 3)];
  const revisions = (await fleet.finish(Promise.all(writes))).map(({ revision }) => revision);
  expect(revisions).toEqual(revisions.toSorted((one, other) => one - other));
  expect(await fleet.finish(fleet.config.get('limits/max'))).toMatchObject({ value: 3 });
});
