import { describe, expect, it, onTestFinished } from 'vitest';
import { LOCK_WAIT } from '../diagnostics/channels.js';
import { REQUEST_TIMEOUT_MS } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { QueueWorld } from '../test-support/queue-world.js';
import { MIN_AGE_MS } from './local-wait-reports.js';

describe('a second caller of one client', () => {
  it.each([
    [0, 'LOCK_HELD'],
    [100, 'LOCK_WAIT_TIMEOUT'],
  ])('with waitMs %i is told without a request that the first holds the lock', async (waitMs, code) => {
    const world = new QueueWorld();
    await world.hold({ owner: 'ann' });
    const second = await world.ask({ waitMs });
    await world.pass(waitMs);
    const holder = { lease: 'lease 1', owner: 'ann', fencingToken: 7 };
    expect(second.value).toMatchObject({ code, details: { holder }, message: expect.stringContaining('this client') });
    expect([world.requests.open, world.queues.isEntryInUse({ space: 'locks', name: 'a' })]).toEqual([[], true]);
  });

  it('that gives up behind an old hold tells the cluster of it', async () => {
    const world = new QueueWorld();
    await world.hold();
    await world.pass(MIN_AGE_MS);
    await world.ask({ waitMs: 100 });
    await world.pass(100);
    expect(world.requests.last('lockInspect').request).toMatchObject({ name: 'a', blockersOf: 'lease 1' });
  });

  it('without waitMs has no timer but that of its reports', async () => {
    const world = new QueueWorld();
    await world.hold();
    await world.ask();
    expect(world.clock.armedTimerCount).toBe(1);
  });

  it('that does not wait is refused at once, and does not get the turn of a later release', async () => {
    const world = new QueueWorld();
    await world.hold();
    await expect(world.queues.acquire({ space: 'locks', name: 'a', waitMs: 0 })).rejects.toThrow('is held');
  });

  it('has an entry of its own if it is of another kind, name or space', async () => {
    const world = new QueueWorld();
    await world.hold();
    const callers = [world.queues.newCaller(), world.queues.newCaller()];
    for (const request of [{ kind: { caller: 'c' } }, { name: 'b' }, { space: 'elections' }] as const)
      await world.hold(request);
    expect([callers, world.queues.heldCount]).toEqual([['1', '2'], 4]);
  });

  it('asks the cluster who holds the lock, if the first does not', async () => {
    const world = new QueueWorld();
    await world.ask();
    const second = await world.ask({ waitMs: 0 });
    const request = { op: 'lockInspect', space: 'locks', name: 'a' };
    expect(world.requests.last('lockInspect')).toMatchObject({ request, options: { deadlineMs: REQUEST_TIMEOUT_MS } });
    await world.requests.respond('lockInspect', { holders: [{ lease: 'other' }] });
    expect(second.value).toMatchObject({ code: 'LOCK_HELD', details: { holder: { lease: 'other' } } });
  });

  it('asks for the lock if the first has left during that question', async () => {
    const world = new QueueWorld();
    await world.ask();
    await world.ask({ waitMs: 0, deadlineMs: 77 });
    await world.requests.respond('acquire', refused('DEADLOCK'));
    await world.requests.respond('lockInspect', { holders: [] });
    expect([world.requests.open, world.requests.last('acquire').options?.deadlineMs]).toEqual([['acquire'], 77]);
  });

  it.each([
    ['a release', ['release', 'lockInspect']],
    ['maxHoldMs', ['holdReport', 'release']],
  ])('that does not wait still waits for the removal of an entry that no caller awaits (%s)', async (end, open) => {
    const world = new QueueWorld();
    const entry = await world.hold();
    if (end === 'a release') void entry.release();
    else entry.limitTo(world.queues.newLimit(100));
    await world.pass(100);
    await world.ask({ waitMs: 0 });
    expect(world.requests.open).toEqual(open);
    await world.requests.respond('release');
    expect(world.requests.open).toEqual(end === 'a release' ? ['lockInspect'] : ['holdReport', 'acquire']);
  });
});

it('publishes the end of each wait at the close, after which an exporter stops', () => {
  const { queues } = new QueueWorld();
  const errors: unknown[] = [];
  onTestFinished(LOCK_WAIT.follow((wait) => () => void errors.push(wait.error)));
  void queues.diagnostics.observe({ space: 'locks', name: 'a' }, () => new Promise<never>(() => undefined));
  queues.close();
  expect(errors).toMatchObject([{ code: 'CLIENT_CLOSED' }]);
});
