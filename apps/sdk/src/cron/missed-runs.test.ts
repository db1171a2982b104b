import { describe, expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';
import { unanswered } from '../errors/latchkey-error.js';
import type { CronHost } from './cron-definition.js';
import { MissedRuns } from './missed-runs.js';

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

it('logs why each node did not respond to a run that was missed', () => {
  const lines: string[] = [];
  const host = { clock: { nowMs: () => 0 }, log: { error: (line: string) => void lines.push(line) } } as CronHost;
  new MissedRuns('report', host).report(0, unanswered('no session', 'n1: connection refused'));
  expect(lines).toEqual([expect.stringContaining('no session: n1: connection refused')]);
});
