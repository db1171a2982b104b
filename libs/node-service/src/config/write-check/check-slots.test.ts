import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { CheckSlots } from './check-slots.js';

function started(count: number, isSilent: boolean) {
  const clock = new VirtualClock();
  const slots = new CheckSlots(clock);
  const running: PromiseWithResolvers<void>[] = [];
  const add = (namespace = 'app') =>
    slots.run(namespace, (onSilence) => {
      if (isSilent && running.length === 0) onSilence();
      return (running[running.length] = Promise.withResolvers()).promise;
    });
  const outcomes = Promise.allSettled(Array.from({ length: count }, () => add()));
  const countAfter = async (ms: number) => (await clock.advance(ms), running.length);
  return { running, add, outcomes, countAfter };
}

it('checks four writes of a namespace at a time', async () => {
  const { running, add, countAfter } = started(20, false);
  expect(await countAfter(5_000)).toBe(4);
  void add('other');
  running[0]?.resolve();
  running[1]?.reject(new Error('failed'));
  expect(await countAfter(1_000)).toBe(7);
});

it('goes on beside checks that wait for a silent reader', async () => {
  const { running, countAfter } = started(20, true);
  running[0]?.resolve();
  expect([await countAfter(99), await countAfter(1)]).toEqual([5, 9]);
});

it('refuses a write that has waited for ten seconds, and has all its slots afterwards', async () => {
  const { running, add, outcomes, countAfter } = started(6, false);
  await countAfter(9_999);
  running[0]?.resolve();
  await countAfter(1);
  for (const each of running) each.resolve();
  expect((await outcomes).slice(4)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { body: { code: 'OVERLOADED' } } },
  ]);
  for (let count = 0; count < 5; count += 1) void add();
  expect(await countAfter(0)).toBe(9);
});
