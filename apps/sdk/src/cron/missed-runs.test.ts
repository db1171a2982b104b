import { describe, expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';

describe.each([false, true])('a daily job that becomes hourly (catchUp: %s)', (catchUp) => {
  it.each([
    ['01', []],
    ['02', ['02T03:00']],
  ])('on day %s logs the misses that its history has: %j', async (day, missed) => {
    const fleet = await CronFleet.start();
    await fleet.add({ catchUp });
    await fleet.goTo('01T03:00');
    await fleet.finish();
    await fleet.last.job.stop();
    await fleet.goTo(`${day}T09:30`);
    await fleet.add({ catchUp }, '0 * * * *');
    await fleet.goTo(`${day}T10:00`);
    await fleet.finish();
    expect(fleet.starts).toEqual(['01T03:00', `${day}T10:00`]);
    expect((await fleet.history()).flatMap((line) => /^(\S+) .* missed/.exec(line)?.[1] ?? [])).toEqual(missed);
    expect(fleet.logged.flatMap((line) => /no replica.* from 2030-01-(.{8})/.exec(line)?.[1] ?? [])).toEqual(missed);
  });
});
