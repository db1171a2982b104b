import { getEventListeners } from 'node:events';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { track } from '../test-support/client-world.js';
import { fakeHold } from '../test-support/fake-holds.js';
import { FakeClient, FakePool, FakePostgres, planned } from '../test-support/fake-postgres.js';
import { FakeDataSource } from '../test-support/fake-typeorm.js';
import { fencedWrite, StaleFencingTokenError } from './fence-guard.js';
import { FENCE, LockFence, NO_FENCE } from './lock-fence.js';
import type { SqlRunner } from './sql-runner.js';

const LOSS = new Error('the lock was lost');

let database: FakePostgres;
let pool: FakePool;
let fence: LockFence;
beforeEach(() => {
  pool = new FakePool((database = new FakePostgres()));
  fence = new LockFence(pool, ['b', 'a']);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  return () => void vi.useRealTimers();
});

const newLock = () => ({ [Symbol.asyncDispose]: vi.fn(() => Promise.resolve()) });
const exhaustPool = () => vi.spyOn(pool, 'connect').mockReturnValue(new Promise(() => undefined));

describe('the option `fence`', () => {
  it('takes the objects of pg and TypeORM, and nothing else', () => {
    const databases = [pool, new FakeDataSource(pool), new FakeClient(database)];
    expect(databases.map((each) => FENCE.fits(each))).toEqual([true, true, true]);
    expect([{ query: planned }, 'postgres://db', null].map((each) => FENCE.fits(each))).toEqual([false, false, false]);
  });

  it('is named by `transaction` of a lock without it', async () => {
    await expect(NO_FENCE()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'fence' } });
  });
});

describe("the record of a new holder's token", () => {
  it('covers each name of the lock, in one order', async () => {
    const [lock, hold] = [newLock(), fakeHold()];
    expect(await fence.record(lock, hold)).toBe(lock);
    expect([[...database.tokens], database.states]).toEqual([
      ['a', 'b'].map((name) => [name, hold.fencingToken]),
      ['committed'],
    ]);
    expect(lock[Symbol.asyncDispose]).not.toHaveBeenCalled();
  });

  it.each([
    ['the token is stale', StaleFencingTokenError, () => database.tokens.set('b', Infinity)],
    ['the hold ends during the commit', LOSS, (end: () => void) => (database.script['COMMIT'] = end)],
  ])('releases the lock if %s', async (_, error, arrange) => {
    const [lock, hold] = [newLock(), fakeHold()];
    arrange(() => hold.end(LOSS));
    await expect(fence.record(lock, hold)).rejects.toThrow(error);
    expect(lock[Symbol.asyncDispose]).toHaveBeenCalledOnce();
  });

  it.each([
    [{ waitMs: 5_000 }, { waitMs: 9_000 }, 4_000],
    [undefined, { waitMs: 9_000 }, 8_000],
    [undefined, undefined, 30_000],
    [Object({ waitMs: null }), undefined, 30_000],
  ])('with %j and the defaults %j waits %i ms more for a connection', async (options, defaults, leftMs) => {
    exhaustPool();
    const wait = fence.beginWait(options, defaults);
    await vi.advanceTimersByTimeAsync(1_000);
    const recording = track(fence.record(newLock(), fakeHold(), wait));
    await vi.advanceTimersByTimeAsync(leftMs - 1);
    expect(recording.state).toBe('pending');
    await vi.advanceTimersByTimeAsync(1);
    expect(recording).toMatchObject({ value: { code: 'UNAVAILABLE', details: { name: 'a' } } });
  });

  it.each(['signal', 'hold'])('stops waiting for a connection as soon as its %s ends', async (ending) => {
    exhaustPool();
    const [hold, caller] = [fakeHold(), new AbortController()];
    const recording = track(fence.record(newLock(), hold, fence.beginWait({ signal: caller.signal })));
    await vi.advanceTimersByTimeAsync(0);
    if (ending === 'hold') hold.end(LOSS);
    else caller.abort(LOSS);
    await vi.advanceTimersByTimeAsync(0);
    expect(recording).toMatchObject({ value: LOSS });
    expect([hold.ended, caller.signal].flatMap((signal) => getEventListeners(signal, 'abort'))).toEqual([]);
  });
});

describe("a lock's transaction", () => {
  it('has the rows of all its names, so a nested call for one of them joins it', async () => {
    const hold = fakeHold();
    const nested = (_sql: SqlRunner) =>
      fencedWrite(pool, { resource: 'b', token: hold.fencingToken }, (_same) => Promise.resolve('result'));
    expect([await fence.transaction(hold, nested, undefined), pool.clients.length]).toEqual(['result', 1]);
  });

  it('checks all its names again if the callback has committed', async () => {
    const writing = fence.transaction(
      fakeHold(),
      (sql: SqlRunner) => sql.query('COMMIT').then(() => database.tokens.set('b', Infinity)),
      undefined,
    );
    await expect(writing).rejects.toThrow(StaleFencingTokenError);
  });

  it('refuses options, which it would ignore', async () => {
    const writing = fence.transaction(fakeHold(), (_sql) => planned(), { isolationLevel: 'SERIALIZABLE' });
    await expect(writing).rejects.toThrow('takes no options');
  });
});
