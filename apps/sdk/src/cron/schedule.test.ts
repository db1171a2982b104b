import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';
import { parseSchedule } from './schedule.js';

it.each([
  ['90s', 90_000],
  ['1h30m', 5_400_000],
  ['1.5h', 5_400_000],
  ['1500ms', 1_500],
  ['7d', 604_800_000],
])('@every %s fires at its multiples since 1970, in any zone', (text, ms) => {
  const schedule = parseSchedule(`@every ${text}`, 'Asia/Kolkata');
  expect([3_000 * ms - 1, 3_000 * ms].map(schedule)).toEqual([3_000 * ms, 3_001 * ms]);
});

it.each(['', '90', '0s', '-5s', '999ms', '367d', '1M', '5 minutes', '1s!'])('@every %s is refused', (text) => {
  expect(() => parseSchedule(`@every ${text}`, 'UTC')).toThrow('an interval');
});

it('gives UTC, which takes a faster path, the fire times of the zone Etc/UTC', async () => {
  const fields = fc.tuple(
    fc.constantFrom('', '*', '59', '0/7'),
    fc.constantFrom('*', '0', '59', '5-20/4'),
    fc.constantFrom('*', '0', '23', '1,2,3'),
    fc.constantFrom('*', '1', '29', 'L', '15W'),
    fc.constantFrom('*', '2', 'DEC', '3-10'),
    fc.constantFrom('*', '0', 'MON-FRI', '5#2', '5L'),
  );
  const others = fc.constantFrom('@yearly', '@hourly', '2031-03-30T02:30:00', '2031-03-30T02:30:00+05:30');
  const expressions = fc.oneof(
    fields.map((each) => each.join(' ').trim()),
    others,
  );
  // Multiples of a minute and their neighbours are fire times, or just miss one.
  const times = fc
    .tuple(fc.nat(70_000_000), fc.constantFrom(-1, 0, 1, 30_500))
    .map(([minutes, ms]) => minutes * 60_000 + ms);
  await fc.assert(
    fc.property(expressions, times, (expression, afterMs) => {
      expect(parseSchedule(expression, 'UTC')(afterMs)).toBe(parseSchedule(expression, 'Etc/UTC')(afterMs));
    }),
    { numRuns: 500 },
  );
});

it("with catchUp 'all', any accepted expression has a status, also after another as long", async () => {
  const fleet = await CronFleet.start();
  const padded = (length: number): string => '0 3 * * *'.padEnd(length);
  await expect(fleet.add({ catchUp: 'all' }, padded(512 * 1_024))).rejects.toThrow('too long');
  for (const length of [523_000, 523_001]) {
    const { job } = await fleet.add({ catchUp: 'all' }, padded(length));
    expect((await fleet.controls.status())?.schedules[0]?.expression.length).toBe(length);
    await job.stop();
  }
});
