import { expect, it } from 'vitest';
import { statusOf } from '../test-support/group-status.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

const OPTIONS = { count: 10_000, logger: { warn() {}, error() {} } };

it('moves each of 10,000 failing partitions to the healthy member', async () => {
  const cluster = await startVirtualCluster();
  const [failing, healthy] = [await cluster.connect(), await cluster.connect()];
  await failing.partitions('g', { ...OPTIONS, settleMs: 0 }).join(() => Promise.reject(new Error('no database')));
  await cluster.advanceTime(10);
  const group = await healthy.partitions('g', { ...OPTIONS, settleMs: 30_000 }).join(() => undefined);
  await cluster.advanceTime(5_010);
  expect(group.owned).toHaveLength(OPTIONS.count);
  expect(await healthy.kv.range({ prefix: 'partitions/g/failures/' })).toMatchObject({ count: 0 });
  expect(await statusOf(healthy)).toMatchObject({
    needsAttention: true,
    problems: [expect.stringContaining('no database')],
  });
});
