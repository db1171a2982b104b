import { isOnlySlow, readJobView, repairOfJob } from '@latchkey/job-status';
import { expect, it } from 'vitest';
import { CORES } from '../client-internals.js';
import { rangeReaderOf } from '../jobs/sdk-control-store.js';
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

/** What the list of problems makes of the job. Null: it has no entry. */
async function repairOf({ operator, controls }: CronFleet, savedAtMs: number): Promise<unknown> {
  const [core, job] = [CORES.get(operator), await controls.status()];
  if (core === undefined || job === null) throw new Error('there is no job');
  const view = await readJobView(rangeReaderOf(core), 'billing');
  // The cluster's clock does not follow the fleet's calendar.
  const records = new Map([...view.records].map(([key, record]) => [key, { ...record, updatedAtMs: savedAtMs }]));
  return !job.needsAttention || isOnlySlow(job, { ...view, records }, Date.now()) ? null : repairOfJob(job, view);
}

it.each([false, true])(
  'lists a job that outlasts its schedule only once it stops saving, catchUp %s',
  async (catchUp) => {
    const fleet = await CronFleet.start();
    await fleet.add({ catchUp }, '* * * * *');
    await fleet.pass(MINUTE_MS);
    let savedAtMs = 0;
    for (let step = 1; step <= 28; step += 1) {
      await fleet.pass(20_000);
      expect(await repairOf(fleet, savedAtMs), `step ${step}`).toBeNull();
      if (step % 10 === 0) await fleet.finish();
      else await fleet.last.save(step).catch(() => undefined);
      savedAtMs = Date.now();
    }
    await fleet.pass(MINUTE_MS + 1_000);
    expect(await repairOf(fleet, savedAtMs)).toEqual({ hungToken: fleet.last.fencingToken, isResumed: catchUp });
  },
);

it('leaves a long run alone until its timeoutMs', async () => {
  const fleet = await CronFleet.start();
  await fleet.add({ timeoutMs: 180 * MINUTE_MS });
  await fleet.goTo('01T03:00');
  await fleet.goTo('01T05:00');
  expect(await fleet.shown()).toBe('running: -');
});
