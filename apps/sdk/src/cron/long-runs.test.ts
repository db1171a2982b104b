import { expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';

const MINUTE_MS = 60_000;

it.each([
  [0, 60],
  [1, 10],
  [3, 2],
])('after %i runs of 11 s, takes a daily job for hung within %i minutes', async (count, minutes) => {
  const fleet = await CronFleet.start();
  await fleet.add();
  for (let day = 1; day <= count; day += 1) {
    await fleet.goTo(`0${day}T03:00`);
    await fleet.pass(11_000);
    await fleet.finish();
  }
  await fleet.goTo(`0${count + 1}T03:00`);
  await fleet.pass((minutes - 1) * MINUTE_MS);
  expect(await fleet.shown()).toBe('running: -');
  await fleet.pass(MINUTE_MS + 1_000);
  expect(await fleet.shown()).toBe('overdue: overdue');
});

it('leaves a long run alone until its timeoutMs', async () => {
  const fleet = await CronFleet.start();
  await fleet.add({ timeoutMs: 180 * MINUTE_MS });
  await fleet.goTo('01T03:00');
  await fleet.goTo('01T05:00');
  expect(await fleet.shown()).toBe('running: -');
});
