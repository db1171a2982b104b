import { beforeEach, expect, it } from 'vitest';
import { at, CronFleet } from '../test-support/cron-fleet.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

const ALL = { catchUp: 'all' } as const;
const unresolved = async () =>
  (await fleet.controls.status())?.unresolved?.map(({ outcome, fireTimeMs, lastFireTimeMs }) =>
    [outcome, ...new Set([fireTimeMs, lastFireTimeMs].map((ms) => new Date(ms).toISOString().slice(8, 16)))].join(' '),
  );

it('runs missed nights oldest first, and keeps each failed one until it is rerun or dismissed', async () => {
  await (await fleet.add(ALL)).job.stop();
  await fleet.goTo('03T09:00');
  await Promise.all([fleet.add(ALL), fleet.add(ALL)]);
  expect(await fleet.shown()).toBe('running: -');
  await fleet.last.save(59);
  for (const error of ['no bank', 'no paper', undefined]) await fleet.finish(error);
  expect(await fleet.history()).toEqual(['01T03:00 failed', '02T03:00 failed', '03T03:00 succeeded']);
  expect(await fleet.shown()).toBe('failed: failed failed');
  await expect(fleet.controls.dismiss(at('02T03:00') as never)).rejects.toThrow('takes an object');
  await expect(fleet.controls.dismiss({ fireTime: at('03T03:00') })).rejects.toMatchObject({ code: 'CONFLICT' });
  await fleet.controls.dismiss({ fireTime: at('02T03:00') });
  const rerun = fleet.controls.run();
  await fleet.pass();
  expect([fleet.starts[3], fleet.last.checkpoint, await unresolved()]).toEqual(['01T03:00', 59, ['failed 01T03:00']]);
  await fleet.finish();
  expect([(await rerun).outcome, await fleet.shown()]).toEqual(['succeeded', 'ok: -']);
});

it('runs the latest 100, shows the others as missed, and forgets no failure with the history', async () => {
  await (await fleet.add(ALL, '@every 1h')).job.stop();
  await fleet.goTo('05T07:30');
  await fleet.add(ALL, '@every 1h');
  await fleet.finish('no bank');
  for (let count = 0; count < 99; count += 1) {
    fleet.last.end();
    await fleet.pass(10);
  }
  expect([fleet.starts.length, fleet.starts.at(-1)]).toEqual([100, '05T07:00']);
  expect(await unresolved()).toEqual(['missed 01T01:00 01T03:00', 'failed 01T04:00']);
  await fleet.controls.dismiss({ fireTime: at('01T02:00') });
  expect(await unresolved()).toEqual(['missed 01T01:00', 'missed 01T03:00', 'failed 01T04:00']);
  await fleet.controls.dismiss();
  expect(await fleet.shown()).toBe('ok: -');
});

it('runs the nights of a pause after it, and none of them out of turn', async () => {
  await fleet.add(ALL);
  await fleet.controls.pause();
  await fleet.goTo('02T09:00');
  await expect(fleet.controls.run({ fireTime: at('02T03:00') })).rejects.toThrow('would run twice');
  expect((await fleet.controls.resume()).warnings.join()).toContain('2 fire times');
  await fleet.pass();
  expect(await fleet.shown()).toBe('running: -');
  await fleet.finish();
  await fleet.finish();
  expect([fleet.starts, await fleet.shown()]).toEqual([['01T03:00', '02T03:00'], 'ok: -']);
});

it('runs the night that a change of the schedule would drop', async () => {
  await fleet.add(ALL);
  await fleet.goTo('01T03:00');
  await fleet.finish();
  await fleet.goTo('02T02:00');
  await fleet.last.job.stop();
  await fleet.add(ALL, '0 1 * * *');
  await fleet.goTo('02T03:00');
  expect(fleet.starts).toEqual(['01T03:00', '02T03:00']);
});

it('keeps a failed night through a deploy without the option, and repeats nothing after a reset', async () => {
  await fleet.add(ALL);
  await fleet.goTo('01T03:00');
  await fleet.finish('no bank');
  await fleet.last.job.stop();
  await fleet.add();
  await fleet.goTo('02T03:00');
  await fleet.finish();
  await fleet.last.job.stop();
  await fleet.operator.kv.delete('cron/billing');
  await fleet.add(ALL);
  expect([fleet.calls.length, await unresolved()]).toEqual([2, ['failed 01T03:00']]);
});

it.each(['before', 'after'])('keeps a night that an old replica fails %s the deploy of the option', async (when) => {
  await fleet.add();
  await fleet.goTo('01T03:00');
  if (when === 'before') await fleet.finish('no bank');
  await fleet.add(ALL);
  if (when === 'after') await fleet.finish('no bank');
  await fleet.goTo('02T03:00');
  await fleet.finish();
  expect(await unresolved()).toEqual(['failed 01T03:00']);
});

it('reports no miss for a backlog of a former interval, and no conflict of zones', async () => {
  await fleet.add(ALL, '@every 7h');
  await fleet.goTo('01T06:59');
  await fleet.finish();
  await fleet.last.job.stop();
  await fleet.goTo('01T13:59');
  for (const timeZone of ['UTC', 'Asia/Tokyo']) await fleet.add({ ...ALL, timeZone }, '@every 1h');
  await fleet.finish();
  expect([fleet.calls.length, fleet.logged, await fleet.shown()]).toEqual([2, [], 'ok: -']);
});
