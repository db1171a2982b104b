import { beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import type { CronContext, LockContext } from '../index.js';
import { at, CronFleet } from '../test-support/cron-fleet.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

describe('a deploy', () => {
  const stop = async () => {
    void fleet.last.job.stop();
    await fleet.pass(10);
  };
  const endings = {
    'closes the pool under the run': () => stop().then(() => fleet.finish('the pool is closed')),
    'kills the stopping process': () => stop().then(() => fleet.cluster.expireSession(fleet.last.client)),
    'closes the client, and exits under the run': () => {
      void fleet.last.client.close();
      return fleet.pass(10).then(() => endAbruptly(fleet.last.client));
    },
  };

  it.each(Object.entries(endings))('that %s uses up no attempt', async (_, end) => {
    for (let count = 0; count < 6; count += 1) await fleet.add();
    await fleet.goTo('01T03:00');
    for (let count = 0; count < 5; count += 1) await end().then(() => fleet.pass(10));
    expect(await fleet.controls.status()).toMatchObject({ lastRun: { attempt: 1 }, needsAttention: false });
    await fleet.finish();
    expect(await fleet.history()).toEqual([...Array(5).fill('01T03:00 interrupted'), '01T03:00 succeeded']);
  });

  describe('that repeats itself, as a liveness probe does,', () => {
    /** Each call gets a new process, does `work`, and is interrupted. Returns the number of calls. */
    async function restartUpTo(limit: number, end: () => Promise<unknown>, work?: (count: number) => Promise<void>) {
      const before = fleet.calls.length - 1;
      for (let count = 1; count <= limit && fleet.calls.length === before + count; count += 1) {
        await work?.(count);
        await end();
        await fleet.add();
        await fleet.pass(10);
      }
      return fleet.calls.length - before;
    }
    const kill = endings['kills the stopping process'];
    const WHY = 'interrupted 20 times in a row without a new checkpoint';
    beforeEach(async () => {
      await fleet.add();
      await fleet.goTo('01T03:00');
    });

    it.each(Object.entries(endings))('and %s, ends the fire time after 20 runs, and shows it', async (_, end) => {
      expect(await restartUpTo(30, end)).toBe(20);
      await fleet.add();
      expect(fleet.logged.filter((line) => line.includes('gives up'))).toEqual([expect.stringContaining(WHY)]);
      expect(await fleet.history()).toEqual([...Array(19).fill('01T03:00 interrupted'), '01T03:00 failed']);
      expect(await fleet.controls.status()).toMatchObject({
        needsAttention: true,
        failureCount: 1,
        problems: [{ kind: 'failed', message: expect.stringContaining(WHY) }],
      });
      await fleet.goTo('02T03:00');
      await fleet.finish();
      expect([fleet.starts.slice(20), await fleet.shown()]).toEqual([['02T03:00'], 'ok: -']);
    });

    it('counts again from each new checkpoint', async () => {
      const work = async (count: number) => void (count === 15 && (await fleet.last.save(count)));
      expect(await restartUpTo(50, kill, work)).toBe(35);
    });

    it('is not fooled by a run that saves the same checkpoint again', async () => {
      const work = async () => {
        for (const page of [0, 1]) await fleet.last.save(page);
      };
      expect(await restartUpTo(30, kill, work)).toBe(21);
    });

    it('leaves the checkpoint to a requested run, which has the same limit', async () => {
      await fleet.last.save('half');
      await restartUpTo(30, kill);
      const requested = fleet.controls.run();
      await fleet.pass();
      expect(fleet.calls).toHaveLength(22);
      expect([fleet.last.checkpoint, await restartUpTo(30, kill)]).toEqual(['half', 20]);
      await fleet.pass();
      expect(await requested).toMatchObject({ outcome: 'failed', error: expect.stringContaining(WHY) });
    });
  });

  it('counts as a crash after an uncaught exception', async () => {
    for (let count = 0; count < 4; count += 1) await fleet.add();
    const others = process.listeners('uncaughtExceptionMonitor');
    await fleet.goTo('01T03:00');
    for (let count = 0; count < 3; count += 1) {
      for (const listener of process.listeners('uncaughtExceptionMonitor'))
        if (!others.includes(listener)) listener(new Error('bug'), 'uncaughtException');
      await endings['closes the pool under the run']();
    }
    expect([fleet.calls.length, await fleet.shown()]).toEqual([3, 'crashed: crashed']);
  });

  it('gives one more attempt to a run that replicas of 0.5 have used up', async () => {
    await (await fleet.add()).job.stop();
    await fleet.goTo('01T04:00');
    const record = { fireTimeMs: at('01T03:00').getTime(), outcome: 'running', attempt: 3, fencingToken: 1 };
    await fleet.operator.kv.put('cron/billing', at('01T03:00').toISOString());
    await fleet.operator.kv.put('latchkey-jobs/billing/run', JSON.stringify(record));
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.cluster.expireSession(fleet.last.client);
    await fleet.pass();
    expect(fleet.starts).toEqual(['01T03:00']);
    expect((await fleet.controls.status())?.problems[0]?.message).toContain('crashed in its last attempt');
  });

  it('lets a run without checkpoints finish', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.goTo('01T03:00');
    await stop();
    expect(fleet.last.signal.aborted).toBe(false);
    await fleet.finish();
    expect(await fleet.history()).toEqual(['01T03:00 succeeded']);
  });

  it.each(['0 3 * * *', '0 1 * * *', '0 4 * * *'])('hands a run that saves to a replica with %s', async (schedule) => {
    await fleet.add();
    await fleet.goTo('01T03:00');
    await fleet.add({ catchUp: true }, schedule);
    const first = fleet.last;
    await first.save(38);
    await stop();
    expect(first.signal.aborted).toBe(true);
    await first.save(39);
    await fleet.finish();
    expect([fleet.starts, fleet.last.checkpoint]).toEqual([['01T03:00', '01T03:00'], 39]);
    await expect(first.save(40)).rejects.toMatchObject({ code: 'LOCK_NOT_HELD' });
    void fleet.last.save(90);
    await fleet.finish();
    expect((await fleet.operator.kv.range({ prefix: 'latchkey-jobs/billing/saved-' })).count).toBe(0);
  });

  it('neither aborts nor repeats a run without catchUp', async () => {
    await Promise.all([fleet.add({}), fleet.add({})]);
    await fleet.goTo('01T03:00');
    await fleet.last.save(1);
    await stop();
    expect(fleet.last.signal.aborted).toBe(false);
    await fleet.finish('the pool is closed');
    expect(await fleet.history()).toEqual(['01T03:00 failed']);
    expect(fleet.logged[0]).toContain('without catchUp');
  });
});

describe('a run that loses its lock', () => {
  it('uses up no attempt if it returns, up to ten times', async () => {
    await Promise.all([fleet.add(), fleet.add()]);
    await fleet.goTo('01T03:00');
    for (const call of fleet.calls) {
      await fleet.cluster.expireSession(call.client);
      call.end();
      await fleet.pass();
      if (fleet.calls.length > 12) break;
    }
    expect(await fleet.history()).toEqual(Array(10).fill('01T03:00 interrupted'));
    expect(await fleet.shown()).toBe('interrupted: interrupted');
  });

  it.each([true, false])('and hangs does not end the schedule after an unlock (catchUp: %s)', async (catchUp) => {
    await fleet.add({ catchUp });
    await fleet.goTo('01T03:00');
    await fleet.unlock();
    await expect(fleet.calls[0]?.save(1)).rejects.toMatchObject({ code: 'LOCK_NOT_HELD' });
    if (catchUp) await fleet.finish();
    await fleet.goTo('02T03:00');
    expect(fleet.starts).toEqual([...(catchUp ? ['01T03:00'] : []), '01T03:00', '02T03:00']);
    expect(fleet.logged.join()).toContain('has not returned');
  });

  it('with its session makes way for a requested run', async () => {
    const { client } = await fleet.add({});
    await fleet.goTo('01T03:00');
    await fleet.cluster.expireSession(client);
    await fleet.pass(20_000);
    expect(await fleet.shown()).toBe('stuck: stuck crashed');
    const result = fleet.controls.run();
    await fleet.pass();
    await fleet.finish();
    expect([(await result).outcome, await fleet.shown()]).toEqual(['succeeded', 'ok: -']);
  });

  it.each([true, false])(
    'with its session is awaited until the next fire time, with timeoutMs (catchUp: %s)',
    async (catchUp) => {
      const { client } = await fleet.add({ catchUp, timeoutMs: 3_600_000 });
      await fleet.goTo('01T03:00');
      await fleet.cluster.expireSession(client);
      await fleet.goTo('01T09:00');
      await fleet.goTo('02T03:00');
      expect(fleet.starts).toEqual(['01T03:00', '02T03:00']);
    },
  );
});

describe('timeoutMs', () => {
  it('aborts the signal, and records a timeout even if the function returns', async () => {
    await fleet.add({ catchUp: true, timeoutMs: 60_000 });
    await fleet.goTo('01T03:00');
    await fleet.pass(60_000);
    expect(fleet.last.signal.reason).toMatchObject({ name: 'TimeoutError' });
    await fleet.finish();
    expect([await fleet.history(), await fleet.shown()]).toEqual([['01T03:00 timedOut'], 'failed: failed']);
  });

  it('leaves the lock to a run that ignores it, which is not repeated after an unlock', async () => {
    for (let count = 0; count < 2; count += 1) await fleet.add({ catchUp: true, timeoutMs: 60_000 });
    await fleet.goTo('01T03:00');
    await fleet.pass(70_000);
    expect(await fleet.shown()).toBe('stuck: stuck');
    fleet.last.lock.assertHeld();
    await expect(fleet.controls.run()).rejects.toThrow('unlock cron/billing');
    await fleet.unlock();
    expect(await fleet.history()).toEqual(['01T03:00 timedOut']);
  });
});

it('a disabled job stores and runs nothing', async () => {
  await fleet.add({ disabled: true });
  await fleet.goTo('01T03:00');
  expect([fleet.calls, await fleet.controls.status(), vi.getTimerCount()]).toEqual([[], null, 0]);
});

it("a test's context needs no checkpoint, unless its type is named", () => {
  expectTypeOf<LockContext & { fireTime: Date }>().toExtend<CronContext>();
  expectTypeOf<CronContext<number>['checkpoint']>().toEqualTypeOf<number | undefined>();
  const typed = ({ save, checkpoint = 0 }: CronContext<number>) => save(checkpoint + 1);
  return expect(fleet.operator.cron('typed', '@daily', typed)).resolves.toMatchObject({ name: 'typed' });
});
