import { describe, expect, it, onTestFinished } from 'vitest';
import { PARTITION_RUN } from '../diagnostics/channels.js';
import { track } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { openPromise } from '../test-support/manual-requests.js';
import { CHECKPOINT, CRASHES, FAILURES, RunnerWorld } from '../test-support/runner-world.js';

const NOT_HELD = { code: 'LOCK_NOT_HELD' };

describe('a call of the handler', () => {
  it('gets the lock, and the checkpoint as it is under that lock', async () => {
    const world = new RunnerWorld({ [CHECKPOINT]: 1 }, { owner: 'url' });
    expect([world.runner.state, world.runner.hasProgressed]).toEqual(['waiting', false]);
    const [granted, grant] = [openPromise(), world.acquire.getMockImplementation()];
    world.acquire.mockImplementationOnce((request) => granted.promise.then(() => Object(grant?.(request))));
    await world.start();
    world.stored.set(CHECKPOINT, 2);
    granted.resolve();
    await world.pass();
    expect(world.acquire.mock.calls).toMatchObject([[{ space: 'locks', name: 'partitions/g/p', owner: 'url' }]]);
    expect(world.calls).toMatchObject([{ name: 'p', checkpoint: 2, fencingToken: 1 }]);
    expect(world.runner).toMatchObject({ state: 'running', hasProgressed: false, context: { checkpoint: 2 } });
    expect(world.requests.calls.map(([, options]) => options?.deadlineMs)).toEqual([Infinity, Infinity, Infinity]);
    expect(world.reported).toEqual([]);
  });

  it('is left out if a subscriber to its start stops the partition', async () => {
    const world = new RunnerWorld();
    onTestFinished(PARTITION_RUN.follow(() => (world.runner.stop('stopped'), () => undefined)));
    await world.start();
    expect([world.calls, world.ended.mock.calls, world.log.error.mock.calls]).toEqual([[], [[]], []]);
  });

  it('keeps the partition after it has returned, and may go on saving', async () => {
    const world = await new RunnerWorld().start();
    await world.finish();
    expect(world.runner).toMatchObject({ state: 'running', hasProgressed: true });
    await world.pass(600_000);
    await world.last.save(1);
    expect([world.calls.length, world.last.checkpoint, [...world.stored]]).toEqual([1, undefined, [[CHECKPOINT, 1]]]);
  });

  it('that has thrown can save no more, and the next one gets what its saves in flight have stored', async () => {
    const world = await new RunnerWorld().start();
    const [first, slow] = [world.last, openPromise()];
    world.write.mockReturnValueOnce(slow.promise.then(() => void world.stored.set(CHECKPOINT, 1)));
    world.write.mockRejectedValueOnce(refused('TOO_LARGE'));
    void first.save(1);
    await expect(first.save(2)).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await world.fail(20_000);
    await expect(first.save(3)).rejects.toMatchObject(NOT_HELD);
    expect([world.calls.length, first.signal.aborted, world.runner.context]).toEqual([1, true, null]);
    expect(world.runner.state).toBe('running');
    slow.resolve();
    await world.pass(1_000);
    expect(world.calls).toMatchObject([{}, { checkpoint: 1, fencingToken: 1 }]);
  });

  it('does not begin on a checkpoint that is not JSON', async () => {
    const world = await new RunnerWorld({ [CHECKPOINT]: Buffer.from('{') }).start();
    expect([world.calls, world.runner.state]).toEqual([[], 'failing']);
    expect(world.log.error.mock.lastCall?.[0]).toMatch(/is not JSON.*SyntaxError/s);
  });

  it.each([CHECKPOINT, CRASHES, FAILURES])('does not begin if the lock is lost while %s is read', async (slowKey) => {
    const [world, reading] = [new RunnerWorld(), openPromise()];
    world.read.mockImplementation((key) =>
      key === slowKey && world.entries.length === 1 ? reading.promise : undefined,
    );
    await world.start();
    await world.lose(refused('LOCK_NOT_HELD'));
    reading.resolve();
    await world.pass();
    expect([world.calls.map(({ fencingToken }) => fencingToken), world.refusals.mock.calls]).toEqual([[2], []]);
  });

  it('does not begin if the process was paused past its lease', async () => {
    const world = new RunnerWorld();
    world.lease.remainingMs = 0;
    await world.start();
    expect([world.calls, world.entries[0]?.isReleased]).toEqual([[], true]);
  });

  it('does not begin if the partition is given up at the last moment', async () => {
    const world = new RunnerWorld();
    const events: object[] = [];
    const unfollow = PARTITION_RUN.follow((event) => {
      queueMicrotask(() => world.runner.stop('moved'));
      return () => void events.push(event);
    });
    onTestFinished(unfollow);
    await world.start();
    expect([world.calls, events]).toEqual([[], [{ group: 'g', name: 'p', fencingToken: 1 }]]);
  });
});

describe('a hand-over', () => {
  it('keeps the lock until the handler has returned and its saves have settled', async () => {
    const world = await new RunnerWorld().start();
    world.runner.stop('moved');
    expect([world.last.signal.reason, world.runner.state]).toEqual(['moved', 'stopping']);
    await world.last.save(1);
    expect([world.stored.get(CHECKPOINT), world.runner.hasProgressed]).toEqual([1, false]);
    const slow = openPromise<undefined>();
    world.write.mockReturnValueOnce(slow.promise);
    void world.last.save(2);
    await world.finish();
    await world.pass(20_000);
    expect([world.entries[0]?.isReleased, world.runner.state, world.ended.mock.calls]).toEqual([false, 'stopping', []]);
    slow.resolve(undefined);
    await world.pass();
    expect([world.entries[0]?.isReleased, world.runner.state, world.ended.mock.calls]).toEqual([true, 'waiting', [[]]]);
    expect([world.log.error.mock.calls, world.refusals.mock.calls]).toEqual([[], []]);
  });

  it.each([
    ['moved', 0],
    [new Error('no database'), 1],
  ])('does not count it as a failure if the handler throws %s', async (error, lines) => {
    const world = await new RunnerWorld().start();
    world.runner.stop('moved');
    world.last.reject(error);
    await world.pass();
    expect([world.runner.streak.failures, world.reported, world.log.error.mock.calls.length]).toEqual([0, [], lines]);
  });

  it('shows a handler that ignores its signal as stuck, and keeps its lock', async () => {
    const world = await new RunnerWorld().start();
    world.runner.stop('moved');
    await world.pass(10_000);
    expect([world.reported, world.log.warn.mock.calls.length, world.entries[0]?.isReleased]).toEqual([
      ['stuck'],
      1,
      false,
    ]);
    await world.finish();
    expect(world.reported).toEqual(['stuck', 'waiting']);
  });

  it('that is undone calls the handler again only after it has returned', async () => {
    const world = await new RunnerWorld().start();
    world.runner.resume();
    world.runner.stop('moved');
    world.runner.resume();
    await world.pass(1_000);
    expect([world.calls.length, world.last.signal.aborted]).toEqual([1, true]);
    await world.finish();
    expect([world.last.fencingToken, world.last.signal.aborted, world.ended.mock.calls]).toEqual([2, false, []]);
  });

  it('at a close is final, and nothing is reported as stuck', async () => {
    const world = await new RunnerWorld().start();
    world.closing.abort();
    world.runner.stop('closed');
    world.runner.resume();
    await world.pass(20_000);
    await world.finish();
    expect([world.calls.length, world.reported, world.ended.mock.calls]).toEqual([1, [], [[]]]);
  });
});

it('refuses the saves of a call that has lost its lock, and waits for that call but not for its saves', async () => {
  const world = await new RunnerWorld().start();
  const [first, loss] = [world.last, refused('LOCK_NOT_HELD')];
  world.write.mockReturnValueOnce(openPromise<undefined>().promise);
  void first.save(1);
  await world.lose(loss);
  const saving = track(first.save(2));
  await world.pass(1_000);
  expect([first.signal.reason, saving.value, world.stored.size, world.calls.length]).toEqual([loss, loss, 0, 1]);
  expect(() => first.assertHeld()).toThrow(loss);
  await world.finish();
  expect(world.last.fencingToken).toBe(2);
});
