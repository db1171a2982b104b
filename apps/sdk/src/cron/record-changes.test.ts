// Sequences in which the simulator has found a fault or killed a mutant.
import { beforeEach, expect, it, vi } from 'vitest';
import { at, CronFleet } from '../test-support/cron-fleet.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

async function loseSession(): Promise<void> {
  await fleet.cluster.expireSession(fleet.last.client);
  await fleet.pass();
}

async function request(fireTime?: Date): Promise<void> {
  fleet.controls.run({ fireTime }).catch(() => undefined);
  await fleet.pass();
}

async function runFirstNight(replicaCount: number): Promise<void> {
  for (let count = 0; count < replicaCount; count += 1) await fleet.add();
  await fleet.goTo('01T03:00');
}

it('a crash still shows after the next run has turned out to be no crash', async () => {
  await runFirstNight(3);
  await loseSession();
  await loseSession();
  fleet.calls[1]?.end();
  await fleet.pass();
  expect(await fleet.shown()).toBe('running: crashed');
});

it('a success does not resolve the failure of a later time', async () => {
  await runFirstNight(1);
  await fleet.finish();
  await request(at('01T03:00:05'));
  await fleet.finish('no database');
  await request(at('01T03:00'));
  await fleet.finish();
  expect(await fleet.shown()).toBe('failed: failed');
});

it('a scheduled run that reports back gives no attempt to a requested one', async () => {
  await runFirstNight(3);
  await fleet.controls.pause();
  await loseSession();
  await request();
  fleet.calls[0]?.end();
  await fleet.pass();
  await loseSession();
  expect((await fleet.controls.status())?.lastRun).toMatchObject({ outcome: 'running', attempt: 2 });
});

it('a timeout during a shutdown is recorded, although the process is then killed', async () => {
  const { job } = await fleet.add({ catchUp: true, timeoutMs: 60_000 });
  await fleet.goTo('01T03:00');
  void job.stop();
  await fleet.pass(60_000);
  await loseSession();
  expect(await fleet.history()).toEqual(['01T03:00 timedOut']);
});

it('a schedule that came and went has missed nothing', async () => {
  await runFirstNight(1);
  await fleet.finish();
  await (await fleet.add({}, '0 */4 * * *')).job.stop();
  await fleet.pass();
  await fleet.goTo('02T02:00');
  await fleet.last.job.stop();
  await fleet.add({}, '0 1 * * *');
  await fleet.goTo('02T04:00');
  expect(await fleet.history()).toEqual(['01T03:00 succeeded', '02T03:00 to 02T03:00 missed']);
});

it('a rollback of the schedule gets as much time as a deploy', async () => {
  await (await fleet.add()).job.stop();
  await fleet.add({}, '0 4 * * *');
  await fleet.goTo('01T01:00');
  await fleet.add();
  expect(await fleet.shown()).toBe('ok: -');
  await fleet.goTo('01T01:20');
  await fleet.add({}, '0 4 * * *');
  expect(await fleet.shown()).toBe('inconsistent: inconsistent');
});

it('a replica follows a clock that is put back', async () => {
  vi.setSystemTime(at('09T00:00'));
  await fleet.add();
  await fleet.goTo('01T00:00');
  await fleet.goTo('01T03:00');
  expect(fleet.starts).toEqual(['01T03:00']);
});

it('a late run after a rollback does not enter the misses a second time', async () => {
  await (await fleet.add()).job.stop();
  await fleet.goTo('01T04:00');
  await (await fleet.add({}, '0 5 * * *')).job.stop();
  await fleet.goTo('02T06:00');
  await fleet.add();
  expect(await fleet.history()).toEqual([
    '01T03:00 to 01T03:00 missed',
    '01T05:00 to 02T05:00 missed',
    '02T03:00 running',
  ]);
});

it('a save outlasts an outage that the session survives', async () => {
  const client = await fleet.cluster.connect({ requestTimeoutMs: 500, sessionTtlMs: 30_000 });
  await client.cron('billing', '0 3 * * *', ({ save }) => fleet.cluster.partition(client).then(() => save(1)), {
    catchUp: true,
  });
  await fleet.goTo('01T03:00');
  await fleet.pass();
  await fleet.cluster.heal();
  await fleet.cluster.advanceTime(10_000);
  expect(await fleet.history()).toEqual(['01T03:00 succeeded']);
});

it('a replica that starts during a pause does not catch up', async () => {
  await fleet.add();
  await fleet.controls.pause();
  await fleet.goTo('01T03:00');
  await fleet.add();
  expect(fleet.starts).toEqual([]);
});

it('a run that ignores its timeout still has the lock at the next fire time', async () => {
  await fleet.add({ timeoutMs: 1_000 });
  await fleet.goTo('01T03:00');
  await fleet.pass(60_000);
  await fleet.goTo('02T03:00');
  expect([fleet.starts, await fleet.shown()]).toEqual([['01T03:00'], 'stuck: stuck overdue']);
});

it('a replica restores its schedule after a canary, also during a requested run', async () => {
  const { client } = await fleet.add({});
  await request();
  await (await fleet.add({}, '0 0 1 6 *')).job.stop();
  await fleet.pass();
  await endAbruptly(client);
  await fleet.goTo('01T09:00');
  expect(await fleet.history()).toContain('01T03:00 to 01T03:00 missed');
});
