import { beforeEach, describe, expect, it } from 'vitest';
import { nextRunMs } from '@latchkey/job-status';
import { at, CronFleet } from '../test-support/cron-fleet.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

const retry = { attempts: 3, backoffMs: 60_000 };

describe.each([false, true, 'all'] as const)('retry (catchUp: %s)', (catchUp) => {
  const start = async (options: object = {}) => {
    await fleet.add({ catchUp, retry, ...options });
    await fleet.goTo('01T03:00');
  };

  it('keeps its count and checkpoint through deploys, doubles its delay, and alerts only at the end', async () => {
    await start();
    await fleet.last.save(59);
    for (const [attempt, delayMs] of [
      [2, 60_000],
      [3, 120_000],
    ] as const) {
      await fleet.add({ catchUp, retry });
      await fleet.finish('no bank');
      await endAbruptly(fleet.last.client);
      await fleet.pass(delayMs - 2_000);
      expect(await fleet.controls.status()).toMatchObject({ needsAttention: false, retrying: { attempt } });
      expect(fleet.calls).toHaveLength(attempt - 1);
      await fleet.pass(2_000);
      expect([fleet.calls.length, fleet.last.checkpoint, await fleet.shown()]).toEqual([attempt, 59, 'running: -']);
    }
    await fleet.finish('no bank');
    await fleet.goTo('01T09:00');
    expect([fleet.starts, await fleet.shown()]).toEqual([Array(3).fill('01T03:00'), 'failed: failed']);
    await fleet.add({ catchUp, retry });
    await fleet.goTo('02T03:00');
    expect(fleet.calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 1]);
  });

  it('is the next run, unless the job is paused', async () => {
    const next = async () => nextRunMs((await fleet.controls.status()) ?? expect.unreachable());
    await start();
    await fleet.finish('no bank');
    expect(await next()).toBe(at('01T03:01:10').getTime());
    await fleet.controls.pause();
    expect(await next()).toBeNull();
    await fleet.controls.resume();
    await fleet.pass(60_000);
    expect(await next()).toBe(at('02T03:00').getTime());
  });

  it('waits for a pause to end', async () => {
    await start();
    await fleet.finish('no bank');
    await fleet.controls.pause();
    await fleet.goTo('01T09:00');
    expect([fleet.calls.length, await fleet.shown()]).toEqual([1, 'paused: -']);
    await fleet.controls.resume();
    await fleet.pass();
    await fleet.finish();
    expect([fleet.calls.length, await fleet.shown()]).toEqual([2, 'ok: -']);
  });

  it('has its whole time to start after a long pause', async () => {
    await start();
    await fleet.finish('no bank');
    await fleet.controls.pause();
    await fleet.last.job.stop();
    await fleet.add({ catchUp });
    await fleet.goTo('01T09:00');
    await fleet.controls.resume();
    expect(await fleet.shown()).toBe('running: -');
    await fleet.pass(31_000);
    expect(await fleet.shown()).toBe('failed: failed');
  });

  it("gives way to the next fire time, unless catchUp is 'all'", async () => {
    await start();
    await fleet.finish('no bank');
    await fleet.goTo('02T03:00');
    expect([fleet.starts[1], await fleet.shown()]).toEqual(
      catchUp === 'all' ? ['01T03:00', 'running: -'] : ['02T03:00', 'running: failed'],
    );
  });

  it('shows as a failure when no replica has the option any more', async () => {
    await start();
    await fleet.finish('no bank');
    await fleet.last.job.stop();
    await fleet.add({ catchUp });
    await fleet.goTo('01T03:02');
    expect([fleet.calls.length, await fleet.shown()]).toEqual([1, 'failed: failed']);
  });

  it('repeats neither a timeout nor a requested run', async () => {
    await start({ timeoutMs: 30_000 });
    await fleet.pass(30_000);
    await fleet.finish('aborted');
    await fleet.goTo('01T04:00');
    const requested = fleet.controls.run();
    await fleet.pass();
    await fleet.finish('no bank');
    await fleet.goTo('01T05:00');
    expect([fleet.calls.length, (await requested).outcome]).toEqual([2, 'failed']);
  });
});

it('retries a run that a new schedule has resumed, although that has a fire time from before the deploy', async () => {
  const { client } = await fleet.add({ catchUp: true, retry });
  await fleet.goTo('01T03:00');
  await fleet.last.save(59);
  await fleet.goTo('01T03:20');
  await endAbruptly(client);
  await fleet.add({ catchUp: true, retry }, '10 3 * * *');
  await fleet.pass();
  await fleet.finish('no bank');
  await fleet.pass(60_000);
  expect(fleet.starts).toEqual(Array(3).fill('01T03:00'));
});
