import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import type { RunJobOptions } from '../index.js';
import { at, CronFleet } from '../test-support/cron-fleet.js';
import { MAX_OWN_WATCHES } from './record-watches.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start({ nodes: 1, auth: true });
});

async function night(day: number, error?: string) {
  await fleet.goTo(`${String(day).padStart(2, '0')}T03:00`);
  await fleet.finish(error);
}

async function run(options?: RunJobOptions, error?: string) {
  const result = fleet.controls.run(options);
  await fleet.pass(10);
  await fleet.finish(error);
  return result;
}

describe('the status of a job', () => {
  it('keeps failures and the last success through a deploy and the next run', async () => {
    const { client } = await fleet.add();
    await night(1);
    await night(2, 'no paper');
    await night(3, 'no ink');
    await endAbruptly(client);
    await fleet.add();
    await fleet.goTo('04T03:00');
    expect(await fleet.controls.status()).toMatchObject({
      state: 'running',
      failureCount: 2,
      lastSuccessAtMs: at('01T03:00:10').getTime(),
      problems: [{ message: 'billing: Error: no ink' }],
    });
    await fleet.finish();
    expect(await fleet.shown()).toBe('ok: -');
  });

  it.each([
    { deployed: '02T02:00', schedule: '0 1 * * *', shown: 'missed: missed' },
    { deployed: '02T02:00', schedule: '0 3 * * *', timeZone: 'Asia/Dubai', shown: 'missed: missed' },
    { deployed: '01T09:00', schedule: '0 5 * * *', shown: 'ok: -' },
    { deployed: '02T02:00', schedule: '0 1 * * 3', shown: 'ok: -' },
  ])('is $shown after a change to $schedule at $deployed', async ({ deployed, schedule, timeZone, shown }) => {
    const { client } = await fleet.add();
    await night(1);
    await fleet.goTo(deployed);
    await fleet.add({ timeZone }, schedule);
    await endAbruptly(client);
    await fleet.goTo('02T04:00');
    expect(await fleet.shown()).toBe(shown);
    await run();
    expect([fleet.starts[1], await fleet.shown()]).toEqual([shown === 'ok: -' ? '01T03:00' : '02T03:00', 'ok: -']);
  });

  it('enters no run as missed after the reset of a claim in the future', async () => {
    await fleet.add({});
    for (const day of [1, 2, 3]) await night(day);
    await fleet.goTo('01T09:00');
    await fleet.operator.kv.delete('cron/billing');
    await night(2);
    expect(await fleet.history()).toEqual([1, 2, 3, 2].map((day) => `0${day}T03:00 succeeded`));
  });

  it('returns after its records were deleted under a replica', async () => {
    await fleet.add({});
    await fleet.operator.kv.delete({ prefix: 'latchkey-jobs/billing/' });
    await fleet.pass();
    expect(await fleet.controls.status()).toMatchObject({ state: 'ok', replicaCount: 1 });
  });

  it('shows a miss of the old schedule after a canary with another one has gone', async () => {
    const { client } = await fleet.add();
    await (await fleet.add({}, '0 0 1 6 *')).client.close();
    await fleet.pass();
    await endAbruptly(client);
    await fleet.goTo('03T09:00');
    expect(await fleet.history()).toEqual(['01T03:00 to 03T03:00 missed']);
  });

  it('names replicas whose time zones differ', async () => {
    await fleet.add({ timeZone: 'Asia/Tokyo' });
    await fleet.add({ timeZone: 'Pacific/Chatham' });
    expect((await fleet.controls.status())?.problems).toEqual([
      { kind: 'inconsistent', message: expect.stringContaining('0 3 * * * Asia/Tokyo on') },
    ]);
  });
});

describe('a requested run', () => {
  it('resumes the failed night on one replica, and records who asked', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.goTo('01T03:00');
    await fleet.last.save(39);
    await fleet.finish('no paper');
    expect(await run({ author: 'on-call' })).toMatchObject({ outcome: 'succeeded', request: { author: 'on-call' } });
    await run();
    expect(fleet.calls.map(({ checkpoint }) => checkpoint)).toEqual([undefined, 39, undefined]);
    expect([new Set(fleet.starts), await fleet.shown()]).toEqual([new Set(['01T03:00']), 'ok: -']);
  });

  it('rejects with the error of an async onProgress, which would otherwise end the process', async () => {
    await fleet.add();
    await night(1, 'no paper');
    const result = fleet.controls.run({ onProgress: () => Promise.reject(new Error('no log')) }).catch(String);
    await fleet.pass();
    await fleet.finish();
    expect(await result).toBe('Error: no log');
  });

  it("of an earlier date neither resolves nor repeats last night's", async () => {
    await fleet.add();
    await night(1);
    await night(2, 'no paper');
    await run({ fireTime: at('01T03:00') });
    await fleet.add();
    expect([fleet.starts, await fleet.shown()]).toEqual([['01T03:00', '02T03:00', '01T03:00'], 'failed: failed']);
  });

  it('takes the failed night, and not one that a pause has skipped since', async () => {
    await fleet.add();
    await night(1, 'no paper');
    await fleet.controls.pause();
    await fleet.goTo('02T09:00');
    await run();
    await run();
    expect(fleet.starts).toEqual(['01T03:00', '01T03:00', '02T03:00']);
  });

  it('takes an earlier night that has failed, and not the latest that has succeeded', async () => {
    await fleet.add();
    for (const day of [1, 2]) await night(day);
    await run({ fireTime: at('01T03:00') }, 'no paper');
    await run();
    expect([fleet.starts.at(-1), await fleet.shown()]).toEqual(['01T03:00', 'ok: -']);
  });

  it('is refused for a fire time that a replica is resuming', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.goTo('01T03:00');
    await endAbruptly(fleet.last.client);
    await fleet.pass();
    await Promise.all([expect(fleet.controls.run()).rejects.toThrow('is resuming'), fleet.pass()]);
  });

  it('takes the place of the resumption, if it waits when the run crashes', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.goTo('01T03:00');
    const result = fleet.controls.run();
    await fleet.pass();
    await endAbruptly(fleet.last.client);
    await fleet.pass();
    await fleet.finish();
    expect(fleet.calls).toHaveLength(2);
    expect(await result).toMatchObject({ outcome: 'succeeded' });
  });

  it('keeps the checkpoints of the other nights', async () => {
    await fleet.add();
    for (let day = 1; day <= 6; day += 1) {
      await fleet.goTo(`0${day}T03:00`);
      await fleet.last.save(day);
      await fleet.finish('no paper');
    }
    for (const day of [1, 2]) await run({ fireTime: at(`0${day}T03:00`) });
    expect(fleet.last.checkpoint).toBe(2);
  });

  it('of a time that is not on the schedule makes up for no other', async () => {
    await fleet.add();
    await night(1, 'no paper');
    await fleet.goTo('01T09:00');
    await run({ fireTime: at('01T04:00') }, 'no ink');
    expect(await run({ fireTime: at('01T04:00') })).toMatchObject({ outcome: 'succeeded', isOffSchedule: true });
    expect(await fleet.controls.status()).toMatchObject({
      lastSuccessAtMs: null,
      problems: [{ message: 'billing: its run for 2030-01-01T03:00:00Z failed: Error: no paper' }],
    });
  });

  it('is followed through a deploy, and refuses a second request meanwhile', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    const result = fleet.controls.run();
    await fleet.pass();
    await expect(fleet.controls.run()).rejects.toMatchObject({ code: 'CONFLICT' });
    await endAbruptly(fleet.last.client);
    await fleet.pass();
    await fleet.finish('no paper');
    expect([await result, fleet.calls.length]).toMatchObject([{ outcome: 'failed', error: 'Error: no paper' }, 2]);
  });

  it('does not start after its caller has given up or gone', async () => {
    await fleet.add();
    await fleet.goTo('01T03:00');
    const [stop, caller] = [new AbortController(), await fleet.cluster.connect()];
    for (const end of [() => stop.abort(), () => void caller.close()]) {
      const signal = stop.signal.aborted ? undefined : stop.signal;
      const result = caller.job('billing').run({ signal }).catch(String);
      await fleet.pass();
      end();
      await fleet.pass();
      expect(await result).toMatch(/^(AbortError|ClientClosedError)/);
    }
    await fleet.finish();
    expect(fleet.calls).toHaveLength(1);
  });

  it('is refused for an unknown job, a future time, and without a replica', async () => {
    await expect(fleet.controls.run()).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await (await fleet.add()).job.stop();
    await expect(fleet.controls.run({ fireTime: at('09T03:00') })).rejects.toThrow('in the future');
    await expect(fleet.controls.run()).rejects.toThrow('no replica schedules it');
  });

  it('reaches each of many jobs under a narrow role, through a bounded number of watches', async () => {
    const keys = ['cron/mail-', 'latchkey-jobs/mail-'].flatMap((name) =>
      (['read', 'write'] as const).map((permission) => ({ permission, resource: 'key', name }) as const),
    );
    const grants = [...keys, { permission: 'lock', resource: 'lock', name: 'cron/mail-*' } as const];
    const client = await fleet.cluster.connect({ token: await fleet.cluster.createToken({ grants }) });
    const names = Array.from({ length: MAX_OWN_WATCHES + 8 }, (_, index) => `mail-${index}`);
    const work = vi.fn<() => void>();
    const jobs = await Promise.all(names.map((name) => client.cron(name, '@daily', work)));
    await fleet.pass();
    expect(CORES.get(client)?.watches.size).toBe(MAX_OWN_WATCHES + 1);
    await Promise.all([...names.map((name) => client.job(name).run()), fleet.pass(100)]);
    await Promise.all(jobs.map((job) => job.stop()));
    expect([work.mock.calls.length, CORES.get(client)?.watches.size]).toEqual([names.length, 0]);
  });
});

it.each([true, false])('a pause survives a deploy, and writes nothing (catchUp: %s)', async (catchUp) => {
  const { client } = await fleet.add({ catchUp });
  expect(await fleet.controls.pause({ author: 'on-call' })).toEqual({ changed: true, isObeyed: true, warnings: [] });
  await endAbruptly(client);
  await fleet.add({ catchUp });
  const revision = async () => (await fleet.operator.kv.range({ prefix: 'cron/' })).revision;
  const before = await revision();
  for (const time of ['01T03:00', '02T03:00']) await fleet.goTo(time);
  expect([fleet.starts, await fleet.shown(), await revision()]).toEqual([[], 'paused: -', before]);
  await fleet.controls.resume({ author: 'on-call' });
  await fleet.pass();
  const pause = ['paused by on-call', '01T03:00 to 02T03:00 skipped', 'resumed by on-call'];
  expect(await fleet.history()).toEqual(catchUp ? [...pause, '02T03:00 running'] : pause);
  expect(await fleet.shown()).toBe(catchUp ? 'running: -' : 'ok: -');
});

it('the history and the checkpoints are bounded, and a removal leaves only its author', async () => {
  const { job, client } = await fleet.add();
  for (let day = 1; day <= 31; day += 1) {
    await fleet.goTo(`${String(day).padStart(2, '0')}T03:00`);
    await fleet.last.save(day);
    await fleet.finish('no paper');
  }
  expect(await fleet.history()).toHaveLength(30);
  expect((await client.kv.range({ prefix: 'latchkey-jobs/billing/saved-' })).count).toBe(5);
  for (const name of ['eu', ...Array(60).keys()]) await client.cron(`billing/${name}`, '@daily', () => undefined);
  await expect(fleet.controls.remove()).rejects.toThrow('still scheduled by 1 replica');
  await job.stop();
  await fleet.controls.remove({ author: 'on-call' });
  expect([await fleet.controls.status(), await fleet.history()]).toEqual([null, ['removed by on-call']]);
  expect(await client.job('billing/eu').status()).toMatchObject({ state: 'ok' });
});

it('a job with the longest name can store all of its keys', async () => {
  const name = 'n'.repeat(475);
  await fleet.operator.cron(name, '@daily', ({ save }) => save(1), { catchUp: true });
  const [result] = await Promise.all([fleet.operator.job(name).run(), fleet.pass()]);
  expect(result.outcome).toBe('succeeded');
});
