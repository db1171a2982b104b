// The node gives the plain past of a secret encrypted, which a watch of raw keys would take for the stored value.
import type { KvEvent, WatchStream } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { Fleet } from '../live/fleet.js';

const RANGE = { prefix: 'config/app/db' };

async function take(fleet: Fleet, watch: WatchStream<KvEvent>, count: number): Promise<readonly unknown[]> {
  const seen: unknown[] = [];
  while (seen.length < count) {
    const { value } = await fleet.finish(watch.next());
    seen.push([value?.key, value?.entry?.text().replace(/secret:.*/, 'secret'), value?.previous?.text() ?? null]);
  }
  return seen.toSorted((one, other) => (String(one) < String(other) ? -1 : 1));
}

/** Moves the password out of its object. Returns the revision of the plain one. */
async function storeThenSeal(fleet: Fleet): Promise<number> {
  const revision = await fleet.set({ host: 'a', password: 'hunter2' }, 'db');
  const writes = [
    { key: 'db', value: { host: 'a' } },
    { key: 'db/password', value: 'other', secret: true },
  ];
  await fleet.finish(fleet.config.apply(writes));
  return revision;
}

const SEALED = [
  ['config/app/db', '{"host":"a"}', null],
  ['config/app/db/password', 'latchkey:secret', null],
];

it('a replay fails at the plain past of a secret, and can go on after it', async () => {
  const fleet = await Fleet.start();
  const revision = await storeThenSeal(fleet);
  const { kv } = fleet.operator;
  await expect(take(fleet, kv.watch(RANGE, { fromRevision: revision }), 1)).rejects.toMatchObject({
    name: 'CompactedError',
    compactRevision: revision,
    message: expect.stringContaining('config history --reveal'),
  });
  expect(await take(fleet, kv.watch(RANGE, { fromRevision: revision + 1, previous: true }), 2)).toEqual(SEALED);
});

it('a watch that was disconnected meanwhile skips that past', async () => {
  const fleet = await Fleet.start();
  const client = await fleet.finish(fleet.cluster.connect());
  const watch = client.kv.watch(RANGE, { previous: true });
  await fleet.finish(watch.opened);
  await fleet.cluster.partition(client);
  await storeThenSeal(fleet);
  await fleet.finish(fleet.cluster.heal());
  expect(await take(fleet, watch, 2)).toEqual(SEALED);
});
