import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { CheckQueue } from './check-queue.js';

function started(count: number) {
  const clock = new VirtualClock();
  const queue = new CheckQueue(clock);
  const running: { end: (wasSilent: boolean) => void; fail: () => void }[] = [];
  const add = (namespace = 'app') =>
    queue.run(
      namespace,
      (onPolled) =>
        new Promise<void>((resolve, reject) => {
          running.push({ end: (wasSilent) => resolve(onPolled(wasSilent)), fail: () => reject(new Error('failed')) });
        }),
    );
  const outcomes = Promise.allSettled(Array.from({ length: count }, () => add()));
  const countAfter = async (ms: number) => (await clock.advance(ms), running.length);
  return { running, add, outcomes, countAfter };
}

it('checks one write of a namespace at a time', async () => {
  const { running, add, countAfter } = started(2);
  expect(await countAfter(5_000)).toBe(1);
  running[0]?.fail();
  expect(await countAfter(0)).toBe(2);
  void add();
  void add('other');
  expect(await countAfter(1_000)).toBe(3);
});

it('goes on beside checks that wait for a silent reader, until that has answered', async () => {
  const { running, countAfter } = started(20);
  running[0]?.end(true);
  expect([await countAfter(0), await countAfter(99), await countAfter(1)]).toEqual([2, 2, 3]);
  running[1]?.end(false);
  expect(await countAfter(1_000)).toBe(4);
});

it('refuses a write that has waited for ten seconds', async () => {
  const { running, add, outcomes, countAfter } = started(3);
  await countAfter(9_999);
  running[0]?.end(false);
  await countAfter(1);
  running[1]?.end(false);
  expect((await outcomes).slice(1)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { body: { code: 'OVERLOADED' } } },
  ]);
  void add();
  expect(await countAfter(0)).toBe(3);
});
