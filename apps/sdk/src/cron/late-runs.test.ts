import { describe, expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';

/** The job exists, and its only replica is down. */
async function afterDeploy(): Promise<CronFleet> {
  const fleet = await CronFleet.start();
  await (await fleet.add({})).client.close();
  return fleet;
}

describe('a fire time that passed while no replica was up, without catchUp', () => {
  it('runs within a minute, and once', async () => {
    const fleet = await afterDeploy();
    await fleet.goTo('01T03:00');
    await Promise.all([fleet.add({}), fleet.add({})]);
    await fleet.finish('no paper');
    await fleet.add({});
    expect([fleet.starts, await fleet.history()]).toEqual([['01T03:00'], ['01T03:00 failed']]);
  });

  it('is missed after a minute', async () => {
    const fleet = await afterDeploy();
    await fleet.goTo('01T03:01');
    await fleet.add({});
    expect([fleet.starts, await fleet.history()]).toEqual([[], ['01T03:00 to 01T03:00 missed']]);
  });

  it('does not run if the job or its schedule is new', async () => {
    const fleet = await afterDeploy();
    await fleet.goTo('01T02:00');
    await fleet.add({}, '0 2 * * *');
    const work = (): number => fleet.logged.push('ran');
    await fleet.operator.cron('new', '0 2 * * *', work);
    await fleet.pass();
    expect([fleet.starts, fleet.logged]).toEqual([[], []]);
  });

  it('does not run if a pause has skipped it', async () => {
    const fleet = await afterDeploy();
    await fleet.controls.pause();
    await fleet.goTo('01T03:00');
    await fleet.add({});
    await fleet.controls.resume();
    await fleet.add({});
    expect(fleet.starts).toEqual([]);
  });
});
