import { expect, it, vi } from 'vitest';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { ExpiredRecords } from './expired-records.js';

it("keeps records that were written after the leader's clock was put back", async () => {
  const { kv } = await (await startVirtualCluster()).connect();
  const record = JSON.stringify({ runOnce: true, forMs: 1_000 });
  await kv.put('once/mail/old', record);
  const { revision } = await kv.put('arrival', '');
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
