import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import {
  DeadlockError,
  detached,
  InvalidArgumentError,
  LockNotHeldError,
  type Latchkey,
  type Lock,
} from '@latchkey/sdk';
import { createTestCluster, type TestCluster } from '@latchkey/testing';

const SESSION_TTL_MS = 10_000;
const PATIENCE = { timeout: 60_000, interval: 5 };

let cluster: TestCluster;
let a: Latchkey;
let b: Latchkey;

beforeAll(async () => {
  cluster = await createTestCluster();
  a = await cluster.connect({ sessionTtlMs: SESSION_TTL_MS });
  b = await cluster.connect({ sessionTtlMs: SESSION_TTL_MS });
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => cluster.close());

const waiters = (name: string, count: number): Promise<void> =>
  vi.waitFor(async () => expect((await b.lock(name).inspect()).queue).toHaveLength(count), PATIENCE);

describe('lock kinds', () => {
  it('lets readers of one client hold separately, and no later reader pass a writer', async () => {
    const catalog = a.rwLock('catalog');
    const [first, second] = await Promise.all([catalog.read().acquire(), catalog.read({ owner: 'awaited' })]);
    const writing = b.rwLock('catalog').write().acquire();
    await waiters('catalog', 1);
    expect(await catalog.read().tryAcquire()).toBeNull();
    await first.release();
    expect((await catalog.read().inspect()).holders).toMatchObject([{ mode: 'shared', owner: 'awaited' }]);
    await second.release();
    expect((await writing).fencingToken).toBeGreaterThan(second.fencingToken);
  });

  it('admits by weight, and lets the next one in when a heavy waiter cancels', async () => {
    const gpu = a.semaphore('gpu', { permits: 4 });
    await gpu.acquire({ weight: 3 });
    const abort = new AbortController();
    const heavy = gpu.acquire({ weight: 2, signal: abort.signal });
    const light = gpu.acquire();
    await waiters('gpu', 2);
    abort.abort(new Error('cancelled'));
    await expect(heavy).rejects.toThrow('cancelled');
    await light;
    expect(await gpu.inspect()).toMatchObject({ limit: 4, holders: [{ weight: 3 }, { weight: 1 }], queue: [] });
    await expect(b.semaphore('gpu', { permits: 5 }).acquire()).rejects.toMatchObject({
      code: 'PERMITS_MISMATCH',
      details: { permits: 4 },
    });
    for (const weight of [5, 0, -1, 1.5, NaN])
      await expect(gpu.acquire({ weight })).rejects.toMatchObject({ field: 'weight' });
  });

  it('takes all locks or none, whatever their order', async () => {
    const held = await a.lock('all/ü').acquire();
    expect(await b.lockAll(['all/1', 'all/ü']).tryAcquire()).toBeNull();
    await expect(b.lockAll(['all/1', 'all/ü']).acquire({ waitMs: 20 })).rejects.toMatchObject({
      code: 'LOCK_WAIT_TIMEOUT',
    });
    expect((await b.listLocks('all/')).locks).toMatchObject([{ name: 'all/ü', queue: [] }]);
    await Promise.all([
      a.lockAll(['all/1', 'all/ü']).run(() => 1),
      b.lockAll(['all/ü', 'all/1', 'all/1']).run(() => 2),
      held.release(),
    ]);
    expect((await b.listLocks('all/')).locks).toEqual([]);
    expect(() => a.lockAll([])).toThrow(InvalidArgumentError);
  });

  it('delays the next holder after an expiry, across a leader change, but not after a release', async () => {
    const crashing = await cluster.connect();
    const handle = crashing.lock('delayed', { lockDelayMs: 30_000 });
    await handle.run(() => undefined);
    await handle.acquire({ waitMs: 0, owner: 'crashed' });
    await cluster.expireSession(crashing);
    const next = b.rwLock('delayed').write().acquire();
    await cluster.restart(await cluster.killLeader());
    await cluster.advanceTime(10_000);
    expect(await handle.inspect()).toMatchObject({ holders: [{ delayed: true, owner: 'crashed' }], queue: [{}] });
    await cluster.advanceTime(22_000);
    await next;
    expect((await handle.history()).map(({ endReason }) => endReason)).toEqual([null, 'expired', 'released']);
    await crashing.close();
  });
});

describe('call chains', () => {
  const reentrant = { reentrant: true };

  it('re-enter with the same token, and release with the last user', async () => {
    const lock = a.lock('again', reentrant);
    const survivor = await lock.run(async (outer): Promise<Lock> => {
      expect(await lock.run((inner) => inner.fencingToken)).toBe(outer.fencingToken);
      await a
        .rwLock('again', reentrant)
        .read()
        .run(() => undefined);
      outer.lock.assertHeld();
      expect(await detached(() => lock.tryAcquire())).toBeNull();
      expect(await b.lock('again', reentrant).tryAcquire()).toBeNull();
      return lock.acquire();
    });
    survivor.assertHeld();
    expect(await lock.tryAcquire()).toBeNull();
    await survivor.release();
    expect((await lock.inspect()).holders).toEqual([]);
  });

  it('get a DeadlockError without the option, unless they are detached', async () => {
    let later: Promise<number> | undefined;
    await a.lock('self').run(async () => {
      later = detached(() => a.lock('self').run(() => 2));
      await expect(a.lock('self').run(() => 1)).rejects.toMatchObject({
        name: 'DeadlockError',
        message: expect.stringMatching(/reentrant: true.*detached/),
      });
    });
    expect(await later).toBe(2);
  });

  it.each(['one client', 'two clients'])('refuse the request that closes a cycle in %s', async (where) => {
    const other = where === 'one client' ? a : b;
    let first: Promise<string> | undefined;
    const second = other.lock('y').run(async () => {
      first = detached(() => a.lock('x').run(() => a.lock('y').run(() => 'done')));
      await waiters('y', 1);
      await other.lock('x').acquire();
    });
    await expect(second).rejects.toMatchObject({
      code: 'DEADLOCK',
      cycle: ['x', 'y'],
      message: expect.stringContaining('"y" -> "x" -> "y"'),
    });
    expect(await first).toBe('done');
  });

  it('refuse an upgrade from read to write', async () => {
    const lock = a.rwLock('upgrade', reentrant);
    await expect(lock.read().run(() => lock.write().acquire())).rejects.toThrow(DeadlockError);
  });

  it('never report unrelated tasks that share sessions', async () => {
    const held = await Promise.all([a.lock('p').acquire(), b.lock('q').acquire()]);
    const tasks = [a.lock('r').run(() => a.lock('q').run(() => 1)), b.lock('s').run(() => b.lock('p').run(() => 2))];
    await Promise.all([waiters('p', 1), waiters('q', 1)]);
    for (const lock of held) await lock.release();
    expect(await Promise.all(tasks)).toEqual([1, 2]);
  });
});

describe('a forced release', () => {
  it('reaches the holder of many locks before its next response', async () => {
    const locks = await Promise.all(Array.from({ length: 1_500 }, (_, index) => a.lock(`many/${index}`).acquire()));
    await b.kv.delete({ prefix: 'locks/many/1499/' });
    await a.kv.put('barrier', '');
    expect(locks.filter(({ signal }) => signal.aborted).map(({ name }) => name)).toEqual(['many/1499']);
    await b.kv.delete({ prefix: 'locks/many/' });
    await vi.waitFor(
      () => expect(locks.every(({ signal }) => signal.reason instanceof LockNotHeldError)).toBe(true),
      PATIENCE,
    );
  });

  it('is noticed after a reconnect, and ends a lockAll as a whole', async () => {
    const [both, kept] = await Promise.all([a.lockAll(['cut/1', 'cut/2']).acquire(), a.lock('kept').acquire()]);
    await cluster.partition(a);
    await b.kv.delete({ prefix: 'locks/cut/2/' });
    await cluster.heal();
    await vi.waitFor(() => expect(both.signal.reason).toBeInstanceOf(LockNotHeldError), PATIENCE);
    kept.assertHeld();
    expect((await b.listLocks('cut/')).locks).toEqual([]);
  });
});
