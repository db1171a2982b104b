import { expect, it, vi } from 'vitest';
import type { KvClient } from '../kv/kv-client.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { ExpiredRecords } from './expired-records.js';

it("keeps records that were written after the leader's clock was put back", async () => {
  const { kv } = await (await startVirtualCluster()).connect();
  const record = JSON.stringify({ runOnce: true, forMs: 1_000 });
  const { revision } = await kv.put('once/mail/old', record);
  await kv.put('once/mail/new', record);
  await new ExpiredRecords(kv).sweepBeside('once/mail/new', { revision, atMs: Date.parse('2999-01-01') });
  expect((await kv.range({ prefix: 'once/' })).entries).toMatchObject([{ key: 'once/mail/new' }]);
});

it('keeps a record that a new run has replaced since the sweep read it', async () => {
  const { kv } = await (await startVirtualCluster()).connect();
  const record = JSON.stringify({ runOnce: true, forMs: 1_000 });
  await kv.put('once/mail/expired', record);
  const { revision } = await kv.put('once/mail/renewed', record);
  const range = kv.range.bind(kv);
  vi.spyOn(kv, 'range').mockImplementationOnce(async (...request) => {
    const page = await range(...request);
    await kv.put('once/mail/renewed', record);
    return page;
  });
  await new ExpiredRecords(kv).sweepBeside('once/mail/other', { revision, atMs: Date.parse('2999-01-01') });
  expect((await kv.range({ prefix: 'once/' })).entries).toMatchObject([{ key: 'once/mail/renewed' }]);
});

it('deletes only records of runOnce, and only a minute after they have expired', async () => {
  const { kv } = await (await startVirtualCluster()).connect();
  const values = {
    due: { runOnce: true, forMs: 1_000 },
    foreign: { forMs: 1 },
    lasting: { runOnce: true, forMs: null },
  };
  await kv.put('once/mail/text', 'text');
  for (const [name, value] of Object.entries(values)) await kv.put(`once/mail/${name}`, JSON.stringify(value));
  const [due] = (await kv.range({ prefix: 'once/' })).entries;
  const keptAfter = async (ms: number): Promise<number> => {
    await new ExpiredRecords(kv).sweepBeside('once/mail/other', { revision: 99, atMs: Number(due?.updatedAt) + ms });
    return (await kv.range({ prefix: 'once/' })).entries.length;
  };
  expect([await keptAfter(61_000), await keptAfter(61_001), await keptAfter(1e12)]).toEqual([4, 3, 3]);
});

/** Returns a function that sweeps, and lists where each read began. */
function sweeper(respond: (from: string) => object) {
  const starts: string[] = [];
  const range = async ({ from }: { readonly from: string }): Promise<object> => {
    starts.push(from);
    return respond(from);
  };
  const records = new ExpiredRecords({ range } as unknown as KvClient);
  return (key: string): Promise<string[]> =>
    records.sweepBeside(key, { revision: 0, atMs: 0 }).then(() => starts.splice(0));
}

it.each([
  ['once/a/b/c', 'PERMISSION_DENIED', ['once/a/', 'once/a/b/']],
  ['once/a/b/c', 'UNAVAILABLE', ['once/a/']],
  ['once/a', 'PERMISSION_DENIED', ['once/']],
])('beside %s, where reads fail as %s, tries %j', async (key, code, folders) => {
  expect(await sweeper(() => Promise.reject(Object.assign(new Error(code), { code })))(key)).toEqual(folders);
});

it('goes round a folder page by page, and keeps its place in no more than 101 folders', async () => {
  const sweep = sweeper((from) => ({
    more: !from.endsWith('zz'),
    entries: ['x', 'y', 'z'].map((end) => ({ key: from + end, modRevision: 1 })),
  }));
  const next = async (): Promise<string> => (await sweep('once/a/1')).join();
  expect([await next(), await next(), await next(), await next()]).toEqual([
    'once/a/',
    'once/a/z',
    'once/a/zz',
    'once/a/',
  ]);
  for (let count = 1; count < 100; count += 1) await sweep(`once/${count}/1`);
  expect(await next()).toBe('once/a/z');
  await sweep('once/100/1');
  expect(await next()).toBe('once/a/');
});

it('reads only a few records for each new one', async () => {
  const { kv } = await (await startVirtualCluster()).connect();
  for (let id = 0; id < 10; id += 1) await kv.put(`once/mail/${id}`, JSON.stringify({ runOnce: true, forMs: 1 }));
  await new ExpiredRecords(kv).sweepBeside('once/mail/other', { revision: 99, atMs: Date.parse('2999-01-01') });
  expect((await kv.range({ prefix: 'once/' })).entries).toHaveLength(2);
});
