import { expect, it } from 'vitest';
import { DeadlockError } from '../index.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

it('fails a nested run for the same lock that its caller awaits', async () => {
  const cluster = await startVirtualCluster();
  const order = (await cluster.connect()).lock('order');
  const outcome = order.run(() => order.run(() => 'ran')).catch((error) => error);
  await cluster.advanceTime(2_000);
  expect(await outcome).toBeInstanceOf(DeadlockError);
  expect(await order.run(() => 'free')).toBe('free');
});

it('runs a nested task for the same lock after a caller that does not await it', async () => {
  const cluster = await startVirtualCluster();
  const order = (await cluster.connect()).lock('order');
  const events: string[] = [];
  let mailing: Promise<unknown> | undefined;
  await order.run(async () => {
    mailing = order.run(() => events.push('mailed')).catch((error) => events.push(error.code));
    await cluster.advanceTime(500);
    events.push('charged');
  });
  await mailing;
  expect(events).toEqual(['charged', 'mailed']);
});
