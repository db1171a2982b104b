import { latestOrNext } from '@latchkey/job-status';
import type { TestCluster } from '@latchkey/testing';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { CronContext } from '../index.js';
import { whenAborted } from '../waiting/races.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import { parseSchedule } from './schedule.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

let cluster: TestCluster;
let starts: string[];
let logged: string[];
const logger = { warn: (line: string) => logged.push(line), error: (line: string) => logged.push(line) };

beforeEach(async () => {
  [cluster, starts, logged] = [await startVirtualCluster(), [], []];
  vi.useFakeTimers({ now: new Date('2030-01-01T00:30:00Z'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
  return () => void vi.useRealTimers();
});

async function start(catchUp: boolean, work?: (context: CronContext) => unknown, schedule = '0 * * * *') {
  const client = await cluster.connect();
  const run = (context: CronContext) => {
    starts.push(context.fireTime.toISOString().slice(11, 16));
    return work?.(context);
  };
  const job = await client.cron('report', schedule, run, { catchUp, logger });
  await cluster.advanceTime(10);
  return { client, job, lastRun: async () => (await client.kv.get('latchkey-jobs/report/run'))?.json() };
}

async function goTo(time: string): Promise<void> {
  vi.setSystemTime(new Date(`2030-01-01T${time}:00Z`));
  await vi.advanceTimersByTimeAsync(10_000);
  await cluster.advanceTime(10);
}

describe('latchkey.cron', () => {
  it('runs each fire time once, records it, and ends with stop or close', async () => {
    const [a, b] = [await start(false), await start(false)];
    const replicas = async () => (await a.client.kv.range({ prefix: 'latchkey-jobs/report/lease-' })).count;
    await expect(a.client.cron('report', '@daily', () => 0)).rejects.toThrow('already');
    await cluster.expireSession(b.client);
    await goTo('01:00');
    expect([await a.lastRun(), await replicas()]).toMatchObject([{ outcome: 'succeeded' }, 2]);
    await Promise.all([a.job.stop(), b.client.close()]);
    await goTo('02:00');
    expect([starts, logged, await replicas(), vi.getTimerCount()]).toEqual([['01:00'], [], 0, 0]);
  });

  it('can be stopped by its own run', async () => {
    const a: Awaited<ReturnType<typeof start>> = await start(false, () => a.job.stop());
    await goTo('01:00');
    expect(await a.lastRun()).toMatchObject({ outcome: 'succeeded' });
  });

  it('does not repeat a run that lost its lock, or call it a success', async () => {
    const a = await start(false, ({ signal }) => whenAborted(signal));
    await start(false);
    await goTo('01:00');
    await cluster.expireSession(a.client);
    await goTo('01:01');
    expect([starts, await a.lastRun()]).toMatchObject([['01:00'], { outcome: 'interrupted' }]);
  });
});

describe('the records of a job', () => {
  const grantsOn = (name: string) =>
    (['read', 'write'] as const).map((permission) => ({ permission, resource: 'key', name }) as const);
  const CLAIM = [{ permission: 'lock', resource: 'lock', name: 'cron/report' } as const, ...grantsOn('cron/report')];
  const RECORDS = grantsOn('latchkey-jobs/report/');

  it('leave only fire times under cron', async () => {
    const { client } = await start(true);
    await goTo('01:00');
    const { entries } = await client.kv.range({ prefix: 'cron' });
    expect(entries.map((entry) => [entry.key, entry.text()])).toEqual([['cron/report', '2030-01-01T01:00:00.000Z']]);
  });

  it('are kept only while the role has their grant, which is named once and which only catchUp requires', async () => {
    cluster = await startVirtualCluster({ nodes: 1, auth: true });
    const admin = await cluster.connect();
    const client = await cluster.connect({ token: await cluster.createToken({ grants: CLAIM }) });
    const work = vi.fn<() => void>();
    const command = /^ +latchkey role grant \S+ job report$/m;
    await expect(client.cron('report', '@hourly', work, { catchUp: true })).rejects.toThrow(command);
    await client.cron('report', '@hourly', work, { logger });
    const recordedAfter = async (time: string) => {
      await cluster.advanceTime(61_000);
      await goTo(time);
      return (await admin.kv.get('latchkey-jobs/report/run'))?.json();
    };
    expect([await recordedAfter('01:00'), await recordedAfter('02:00')]).toEqual([undefined, undefined]);
    await cluster.createToken({ grants: [...CLAIM, ...RECORDS] });
    const recorded = await recordedAfter('03:00');
    expect(recorded).toMatchObject({ outcome: 'succeeded' });
    await cluster.createToken({ grants: CLAIM });
    expect(await recordedAfter('04:00')).toEqual(recorded);
    expect(work).toHaveBeenCalledTimes(4);
    expect(logged).toEqual([expect.stringMatching(command)]);
  });

  it('show the success of a run that released its lock, which catchUp does not repeat meanwhile', async () => {
    let finish = (): void => undefined;
    const work = ({ lock }: CronContext) => lock.release().then(() => new Promise<void>((end) => (finish = end)));
    const [a] = [await start(true, work), await start(true, work)];
    await goTo('01:00');
    finish();
    await goTo('01:01');
    expect([starts, logged, await a.lastRun()]).toMatchObject([['01:00'], [], { outcome: 'succeeded' }]);
  });
});

describe('catchUp', () => {
  it.each([
    { change: 'a deploy and its rollback', schedules: ['0 * * * *', '15 * * * *', '0 * * * *'] },
    { change: 'a change that keeps the fire time', schedules: ['0 * * * *', '0 1,5 * * *'] },
  ])('runs a fire time that was missed during $change', async ({ schedules }) => {
    for (const schedule of schedules.slice(0, -1)) await endAbruptly((await start(true, undefined, schedule)).client);
    await goTo('01:10');
    await start(true, undefined, schedules.at(-1));
    expect(starts).toEqual(['01:00']);
  });

  it('adds no run after a rollback, if the job has run under the other schedule', async () => {
    await endAbruptly((await start(true, undefined, '0 2 * * *')).client);
    const { client } = await start(true, undefined, '0 1 * * *');
    await goTo('02:10');
    await endAbruptly(client);
    await start(true, undefined, '0 2 * * *');
    expect(starts).toEqual(['01:00']);
  });

  it('runs only the latest missed fire time, and none for a new job or schedule', async () => {
    await endAbruptly((await start(true)).client);
    await goTo('03:30');
    for (const { client } of [await start(true), await start(true)]) await endAbruptly(client);
    await start(true, undefined, '15 * * * *');
    expect(starts).toEqual(['03:00']);
  });

  it('goes on from the claim of a replica that records no runs', async () => {
    await (await cluster.connect()).kv.put('cron/report', '2030-01-01T00:00:00.000Z');
    await goTo('01:30');
    await start(true);
    expect(starts).toEqual(['01:00']);
  });

  it('repeats a run that crashes after minutes, up to three runs in all', async () => {
    const replicas = [];
    for (let count = 0; count < 4; count += 1) replicas.push(await start(true, () => new Promise(() => undefined)));
    await goTo('01:00');
    await cluster.advanceTime(90_000);
    expect(starts).toEqual(['01:00']);
    for (const { client } of replicas) await cluster.expireSession(client);
    expect(starts).toEqual(['01:00', '01:00', '01:00']);
    expect(logged.join()).toContain('gives up');
  });

  it('repeats an interrupted run on the only replica, but not one that threw', async () => {
    const a = await start(true, ({ signal }) =>
      starts.length === 1 ? whenAborted(signal) : Promise.reject(new Error('no paper')),
    );
    await goTo('01:00');
    await cluster.expireSession(a.client);
    await goTo('01:01');
    await start(true);
    expect([starts.length, await a.lastRun()]).toMatchObject([2, { outcome: 'failed', error: 'Error: no paper' }]);
  });

  it('finds the same latest fire time as a walk through all of them', async () => {
    const cases = fc.tuple(
      fc.constantFrom('*/20 * * * *', '0,1 30 2 * * *', '@daily'),
      fc.nat(7_200_000),
      fc.nat(14_400_000),
    );
    const property = fc.property(cases, ([expression, startMs, downMs]) => {
      const schedule = parseSchedule(expression, 'Europe/Berlin');
      const afterMs = Date.parse('2027-10-30T22:00Z') + startMs;
      let expected = schedule(afterMs);
      while (schedule(expected) <= afterMs + downMs) expected = schedule(expected);
      expect(latestOrNext(schedule, { afterMs, nowMs: afterMs + downMs })).toBe(expected);
    });
    await fc.assert(property, { numRuns: 30 });
  });
});
