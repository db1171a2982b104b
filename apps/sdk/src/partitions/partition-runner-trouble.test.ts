import { describe, expect, it } from 'vitest';
import { SessionLostError } from '../errors/latchkey-error.js';
import { refused } from '../test-support/lease-world.js';
import { openPromise } from '../test-support/manual-requests.js';
import { CRASHES, FAILURES, RunnerWorld } from '../test-support/runner-world.js';
import { CLEARED_AFTER_MS } from './blame.js';
import { LONG_CALL_MS, MAX_BACKOFF_MS } from './failure-streak.js';

const failures = (count: number, ranMs = 0) => ({
  [FAILURES]: { failures: count, failedOn: ['other'], ranMs, error: '' },
});
const crashes = (delayMs: number, suspects = 1) => ({ [CRASHES]: { deaths: 2, suspects, position: 0, delayMs } });
const timeline = ({ calls }: RunnerWorld) => calls.map(({ atMs, fencingToken }) => [atMs, fencingToken]);

describe('a handler that does not call progress', () => {
  const TIMEOUT = { progressTimeoutMs: 1_000 };

  it.each([
    [0, 3, 4_000],
    [3, 4, 8_000],
  ])('after %i failures is passed on at once as failure %i, and waits %i ms', async (before, count, backoffMs) => {
    const world = await new RunnerWorld(before > 0 ? failures(before) : {}, TIMEOUT).start();
    await world.pass(600).then(world.last.progress);
    await world.pass(999);
    expect(world.last.signal.aborted).toBe(false);
    await world.pass(1);
    const { reason } = world.last.signal;
    expect([reason.details, world.entries[0]?.loss]).toEqual([{ reason: 'progressTimeoutMs' }, reason]);
    expect(world.stored.get(FAILURES)).toMatchObject({ failures: count, ranMs: 1_000, error: reason.message });
    expect([world.reported[0], world.log.warn.mock.calls]).toEqual([
      'failing',
      [[expect.stringContaining('passed on')]],
    ]);
    await world.finish();
    await world.pass(backoffMs);
    expect(timeline(world).join(' ')).toBe(`0,1 ${1_600 + backoffMs},2`);
  });

  it('keeps its lock until the offer is stored, although it has returned', async () => {
    const [world, storing] = [await new RunnerWorld({}, TIMEOUT).start(), openPromise<undefined>()];
    world.write.mockReturnValueOnce(storing.promise);
    await world.pass(1_000);
    await world.finish();
    expect([world.entries[0]?.remainingMs, world.runner.state]).toEqual([10_000, 'failing']);
    storing.resolve(undefined);
    await world.pass();
    expect(world.entries[0]?.remainingMs).toBe(0);
  });

  it('is reported as stuck if it does not return', async () => {
    const world = await new RunnerWorld({}, TIMEOUT).start();
    await world.pass(600_000);
    expect([world.runner.state, world.calls.length]).toEqual(['stuck', 1]);
  });
});

describe('a handler that throws', () => {
  it('is called again under the same hold, and from the third failure on is offered to other members', async () => {
    const world = await new RunnerWorld().start();
    await world.fail(1_000);
    await world.fail(2_000);
    expect([world.stored.size, world.beginProbation.mock.calls]).toEqual([0, []]);
    await world.fail();
    expect(world.stored.get(FAILURES)).toMatchObject({ failures: 3, failedOn: ['me'] });
    await world.pass(4_000);
    await world.fail(5_999);
    expect(world.stored.get(FAILURES)).toMatchObject({ failures: 3 });
    await world.pass(1);
    expect(world.stored.get(FAILURES)).toMatchObject({ failures: 4 });
    await world.pass(2_000);
    expect(timeline(world).join(' ')).toBe('0,1 1000,1 3000,1 7000,2 15000,3');
    expect([new Set(world.reported), world.beginProbation.mock.calls.length]).toEqual([new Set(['failing']), 1]);
    expect(world.log.error.mock.lastCall?.[0]).toContain('partition "p" of g failed, and starts again in 8 s');
  });

  it('is offered at once after a long call, which has a short backoff', async () => {
    const world = await new RunnerWorld(failures(3, 100_000)).start();
    await world.pass(LONG_CALL_MS + 1);
    world.last.reject(new Error('no database'));
    await world.clock.settle();
    expect(world.stored.get(FAILURES)).toMatchObject({ failedOn: ['other', 'me'] });
  });

  it.each([
    [null, 2],
    [2_000, 2],
    [1_000, 1],
  ])('after 2 s, with workingAfterMs %s, has failed %i times in a row', async (workingAfterMs, count) => {
    const world = await new RunnerWorld({}, { workingAfterMs }).start();
    await world.fail(3_000);
    await world.fail();
    expect(world.runner.streak.failures).toBe(count);
  });

  it('stays under its hold if the offer cannot be stored', async () => {
    const world = await new RunnerWorld(failures(2)).start();
    world.write.mockRejectedValue(refused('QUOTA_EXCEEDED'));
    await world.fail(4_000);
    expect(timeline(world).join(' ')).toBe('0,1 4000,1');
  });

  it.each([0, 3])('after %i failures is neither offered nor read again once it is given up', async (count) => {
    const world = await new RunnerWorld(failures(count)).start();
    await world.fail();
    world.read.mockClear();
    world.runner.stop('moved');
    await world.pass();
    expect([world.write.mock.calls, world.read.mock.calls, world.ended.mock.calls]).toEqual([[], [], [[]]]);
  });

  it('is no longer shown as failing while it waits for a lock that it has lost', async () => {
    const world = await new RunnerWorld(failures(1)).start();
    await world.fail();
    world.acquire.mockReturnValueOnce(openPromise<never>().promise);
    await world.lose(refused('LOCK_NOT_HELD'));
    expect(world.runner.state).toBe('waiting');
  });

  it('is no longer shown as failing if it is given up between two holds', async () => {
    const world = await new RunnerWorld(failures(2)).start();
    world.acquire.mockRejectedValueOnce(refused('UNAVAILABLE'));
    await world.fail(4_000);
    expect(world.runner.state).toBe('failing');
    world.runner.stop('moved');
    await world.pass();
    expect(world.runner.state).toBe('waiting');
  });
});

describe('a failing partition', () => {
  it.each([
    { ranMs: 5_000, workingAfterMs: null, saveAtMs: null, afterMs: 15_000 },
    { ranMs: 5_000, workingAfterMs: 2_000, saveAtMs: null, afterMs: 2_000 },
    { ranMs: 100_000, workingAfterMs: null, saveAtMs: null, afterMs: 110_000 },
    { ranMs: 100_000, workingAfterMs: null, saveAtMs: 1_000, afterMs: LONG_CALL_MS },
  ])('has recovered after $afterMs ms', async ({ ranMs, workingAfterMs, saveAtMs, afterMs }) => {
    const world = new RunnerWorld(failures(3, ranMs), { workingAfterMs });
    await world.pass(100_000);
    await world.start();
    if (saveAtMs !== null) world.clock.setTimer(saveAtMs, () => void world.last.save(1));
    await world.pass(afterMs - 1);
    expect(world.runner.state).toBe('failing');
    await world.pass(1);
    expect([world.runner.state, world.runner.streak.failures, world.stored.get(FAILURES)]).toEqual([
      'running',
      0,
      null,
    ]);
    await world.pass(200_000);
    expect(world.reported).toEqual(['failing', 'running']);
  });

  it.each(['saves after a minute', 'returns'])('has recovered when its handler %s', async (how) => {
    const world = await new RunnerWorld(failures(3, 100_000)).start();
    await world.pass(LONG_CALL_MS);
    await (how === 'returns' ? world.finish() : world.last.save(1));
    expect([world.runner.state, world.stored.get(FAILURES)]).toEqual(['running', null]);
  });

  it('has not recovered if its handler returns only to hand it over', async () => {
    const world = await new RunnerWorld(failures(3)).start();
    world.runner.stop('moved');
    await world.finish();
    expect([world.write.mock.calls, world.clock.armedTimerCount]).toEqual([[], 0]);
  });

  it('has not recovered if a save is confirmed after its handler has thrown', async () => {
    const world = await new RunnerWorld(failures(1, LONG_CALL_MS)).start();
    const slow = openPromise<undefined>();
    world.write.mockReturnValueOnce(slow.promise);
    void world.last.save(1);
    await world.fail(LONG_CALL_MS);
    slow.resolve(undefined);
    await world.pass();
    expect(world.reported).not.toContain('running');
  });

  it('clears its record after an outage', async () => {
    const world = await new RunnerWorld(failures(3)).start();
    world.write.mockRejectedValueOnce(refused('UNAVAILABLE'));
    await world.finish();
    await world.pass(5_000);
    expect([world.stored.get(FAILURES), world.write.mock.calls.length]).toEqual([null, 2]);
  });

  it.each(['is given up', 'has failed three more times'])('stops clearing its record when it %s', async (how) => {
    const world = await new RunnerWorld(failures(3)).start();
    world.write.mockImplementation(async (_, __, value) => (value === null ? Promise.reject(new Error()) : undefined));
    await world.pass(10_000);
    if (how === 'is given up') world.runner.stop('moved');
    else for (const pauseMs of [1_000, 2_000, 0]) await world.fail(pauseMs);
    world.write.mockClear();
    await world.pass(2_000);
    expect(world.write).not.toHaveBeenCalled();
  });
});

describe('a partition that is suspected of crashes', () => {
  it.each([0, 10_000, 12_000])('starts after its delay of %i ms, and is cleared if it survives', async (delayMs) => {
    const world = await new RunnerWorld(crashes(delayMs)).start();
    await world.pass(delayMs);
    expect([timeline(world), world.write.mock.calls.length]).toEqual([[[delayMs, 1]], delayMs === 0 ? 0 : 1]);
    expect(world.reported).toEqual(delayMs === 0 ? [] : ['delayed', 'running']);
    expect(world.log.warn.mock.calls.join()).toMatch(delayMs === 0 ? /^$/ : `starts in ${delayMs / 1_000} s`);
    await world.pass(CLEARED_AFTER_MS - 1);
    expect(world.stored.get(CRASHES)).toEqual(crashes(0)[CRASHES]);
    await world.pass(1);
    expect(world.stored.get(CRASHES)).toBeNull();
  });

  it('waits again if the end of its delay cannot be stored', async () => {
    const world = await new RunnerWorld(crashes(5_000)).start();
    world.write.mockRejectedValueOnce(refused('UNAVAILABLE'));
    await world.pass(5_000);
    expect([world.calls, world.reported]).toEqual([[], ['delayed', 'waiting']]);
  });

  it('starts only when the end of its delay is stored, without a further check', async () => {
    const world = await new RunnerWorld(crashes(5_000)).start();
    world.write.mockReturnValueOnce(openPromise<undefined>().promise);
    world.read.mockClear();
    await world.pass(20_000);
    expect([world.calls, world.read.mock.calls]).toEqual([[], [[CRASHES]]]);
  });

  it.each([
    [1, 10_000],
    [2, 30_000],
  ])('as one of %i starts after %i ms if the delay is shortened, despite a failed read', async (suspects, startMs) => {
    const world = await new RunnerWorld(crashes(30_000, suspects)).start();
    world.stored.set(CRASHES, crashes(1_000)[CRASHES]);
    world.read.mockRejectedValueOnce(refused('UNAVAILABLE'));
    await world.pass(30_000);
    expect(timeline(world)).toEqual([[startMs, 1]]);
  });

  it.each<[string, (world: RunnerWorld) => unknown, number]>([
    ['an unlock', (world) => world.lose(refused('LOCK_NOT_HELD')), 1_000],
    ['a lost session', (world) => world.lose(new SessionLostError('lost')), 11_000],
    ['a move there and back', ({ runner }) => [runner.stop(refused('LOCK_NOT_HELD')), runner.resume()], 11_000],
  ])('after %s (%#) during its delay ends that delay or begins it again', async (_, interrupt, startMs) => {
    const world = await new RunnerWorld(crashes(10_000)).start();
    await world.pass(1_000);
    await interrupt(world);
    await world.pass(20_000);
    expect([timeline(world), world.write.mock.calls.length]).toEqual([[[startMs, 2]], 1]);
  });

  it('has its delay after an unlock at another time', async () => {
    const world = await new RunnerWorld().start();
    world.stored.set(CRASHES, crashes(10_000)[CRASHES]);
    await world.lose(refused('LOCK_NOT_HELD'));
    await world.finish();
    expect(world.runner.state).toBe('delayed');
  });

  it('is not shown as delayed if it was given up during the read', async () => {
    const [world, reading] = [new RunnerWorld(), openPromise<unknown>()];
    world.read.mockImplementation((key) => (key === CRASHES ? reading.promise : undefined));
    await world.start();
    world.runner.stop('moved');
    reading.resolve(crashes(10_000)[CRASHES]);
    await world.pass();
    expect([world.runner.state, world.reported]).toEqual(['waiting', []]);
  });

  it('is not cleared by a process that was paused, but at a later attempt', async () => {
    const world = await new RunnerWorld(crashes(0)).start();
    world.lease.remainingMs = 0;
    await world.pass(CLEARED_AFTER_MS);
    expect(world.write).not.toHaveBeenCalled();
    world.lease.remainingMs = 1;
    await world.pass(CLEARED_AFTER_MS);
    expect(world.stored.get(CRASHES)).toBeNull();
  });

  it.each([
    [{ ...crashes(0), ...failures(6) }, [CRASHES, FAILURES]],
    [{ ...crashes(0), ...failures(5) }, [FAILURES]],
    [failures(6), [FAILURES]],
  ])('is cleared once it only throws at the longest backoff (%#)', async (stored, written) => {
    const world = await new RunnerWorld(stored).start();
    await world.fail(MAX_BACKOFF_MS);
    expect([...new Set(world.write.mock.calls.map(([, key]) => key))]).toEqual(written);
  });
});
