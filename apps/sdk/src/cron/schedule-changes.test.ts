import { expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

const [OLD, NEW] = ['0 3 * * *', '0 1 * * *'];

it.each([[[NEW]], [[NEW, OLD, NEW]]])('shows the night that the deploys of %j at 2:00 drop', async (schedules) => {
  const fleet = await CronFleet.start();
  let replica = await fleet.add({}, OLD);
  await fleet.goTo('01T03:00');
  await fleet.finish();
  await fleet.goTo('02T02:00');
  for (const schedule of schedules) {
    await endAbruptly(replica.client);
    replica = await fleet.add({}, schedule);
    await fleet.pass(60_000);
  }
  await fleet.goTo('02T04:00');
  expect([fleet.starts, await fleet.shown()]).toEqual([['01T03:00'], 'missed: missed']);
});

it('drops no night of a job that is rolled back before its first run', async () => {
  const fleet = await CronFleet.start();
  await fleet.goTo('01T02:00');
  let replica = await fleet.add({ catchUp: 'all' }, NEW);
  for (const schedule of [OLD, NEW]) {
    await fleet.pass(60_000);
    await endAbruptly(replica.client);
    replica = await fleet.add({ catchUp: 'all' }, schedule);
  }
  await fleet.goTo('01T04:00');
  expect([fleet.starts, await fleet.shown()]).toEqual([[], 'ok: -']);
});
