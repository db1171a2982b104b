// A callback that declares no parameter, on a pool: its unused connection goes back early.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { catchWarnings, FakePool, FakePostgres, FENCE, planned } from '../test-support/fake-postgres.js';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { fencedWrite, guardFence, StaleFencingTokenError } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

const MAX_UNUSED_MS = 2_000;

catchWarnings();
let database: FakePostgres;
let pool: FakePool;
beforeEach(() => {
  pool = new FakePool((database = new FakePostgres()));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});
afterEach(() => void vi.useRealTimers());

/** Calls `write` through a wrapper, which declares no parameter. */
const wrapped = <Result>(write: (sql: SqlRunner) => Promise<Result>) =>
  fencedWrite(pool as SqlRunner, FENCE, (...args: [SqlRunner]) => write(...args));

function pass(ms = MAX_UNUSED_MS): Promise<void> {
  vi.advanceTimersByTime(ms);
  return microtasksDone();
}

/** Lets `write` run after the first connection has gone back. */
const late = <Result>(write: (sql: SqlRunner) => Promise<Result>) => wrapped((sql) => pass().then(() => write(sql)));

describe('the first connection', () => {
  it('is kept for 2 s, and the fence is checked again after the callback', async () => {
    const result = await wrapped(async () => {
      await pass(MAX_UNUSED_MS - 1);
      await pool.query('FENCED');
      await pass(1);
      await pool.query('WRITE');
      return 'result';
    });
    expect([result, pool.releases]).toEqual(['result', [false, false]]);
    expect(database.commands).toBe('BEGIN, FENCE, FENCED, COMMIT, WRITE, FENCE');
  });

  it.each([
    [0, 'in progress'],
    [1, 'committed'],
  ])('with %i waiters in the pool is soon %s', async (count, state) => {
    await wrapped(async () => {
      // Fake timers do not reach this check, by design.
      await new Promise<void>((resolve) => {
        Object.defineProperty(pool, 'waitingCount', { get: () => (resolve(), count) });
      });
      await microtasksDone();
      expect(database.states).toEqual([state]);
    });
  });

  it('is kept once it is used', async () => {
    await wrapped((sql) => sql.query('WRITE').then(() => pass()));
    expect([database.commands, pool.releases]).toEqual(['BEGIN, FENCE, WRITE, COMMIT', [false]]);
  });

  it('serves a nested call once it is used', async () => {
    await wrapped((sql) => sql.query('WRITE').then(() => guardFence(pool, FENCE)));
    expect(database.states).toEqual(['committed']);
  });

  it('is rolled back with the error of the callback, and leaves no timer', async () => {
    await expect(wrapped(planned)).rejects.toThrow('planned');
    expect([database.commands, vi.getTimerCount()]).toEqual(['BEGIN, FENCE, ROLLBACK', 0]);
  });

  it.each([
    [FENCE.resource, 'BEGIN, FENCE, COMMIT, FENCE, FENCE, FENCE'],
    ['other', 'BEGIN, FENCE, FENCE, FENCE, COMMIT'],
  ])('goes back once, before checks of the resource %s, if it has locked that row', async (resource, commands) => {
    const check = () => guardFence(pool, { ...FENCE, resource });
    await wrapped(() => check().then(check));
    expect(database.commands).toBe(commands);
  });
});

describe('after the first connection has gone back', () => {
  it('the call fails if it was overtaken', async () => {
    await expect(late(() => Promise.resolve(database.overtake()))).rejects.toThrow(StaleFencingTokenError);
    expect(pool.releases).toEqual([false, false]);
  });

  it('the call fails if that commit has failed', async () => {
    database.script['COMMIT'] = planned;
    await expect(late(() => Promise.resolve())).rejects.toThrow('planned');
  });

  it('a stand-in gets no second check', async () => {
    database.script['FENCE'] = () => [{ token: FENCE.token }];
    await late(() => Promise.resolve());
    expect(database.commands).toBe('BEGIN, FENCE, COMMIT');
  });

  it('its other members cannot be read', async () => {
    await expect(late((sql) => Promise.resolve(Object(sql).connection))).rejects.toThrow('went back to the pool');
  });

  it.each([
    [() => Promise.resolve(), 'COMMIT'],
    [planned, 'ROLLBACK'],
  ])('statements share a second fenced transaction (%#)', async (end, command) => {
    await late((sql) => Promise.all([sql.query('A'), sql.query('B')]).then(end)).catch(() => undefined);
    expect(database.commands).toBe(`BEGIN, FENCE, COMMIT, BEGIN, FENCE, A, B, ${command}`);
    expect(pool.releases).toEqual([false, false]);
  });

  it('a nested call uses the second transaction, whose connection is lent only until the end', async () => {
    const lent = await late(async (sql) => {
      await sql.query('WRITE');
      return fencedWrite(pool as SqlRunner, FENCE, (inner) => Promise.resolve(inner));
    });
    expect(pool.totalCount).toBe(2);
    await pool.clients[1]?.query('BEGIN');
    await expect(lent.query('LATE')).rejects.toThrow('has ended');
  });

  it('a statement that was not awaited is refused, and a later call gets a connection of its own', async () => {
    const { later } = await late((sql) => {
      const refused = sql.query('UNAWAITED').catch(() => microtasksDone());
      return Promise.resolve({ later: refused.then(() => fencedWrite(pool, FENCE, (own) => own.query('WRITE'))) });
    });
    await later;
    expect(database.commands).toBe('BEGIN, FENCE, COMMIT, BEGIN, FENCE, COMMIT, BEGIN, FENCE, WRITE, COMMIT');
  });

  it.each([
    [() => Promise.resolve(), 'is older'],
    [planned, 'planned'],
  ])("a refusal of the second fence fails the call, after the callback's own error (%#)", async (handle, message) => {
    const writing = late((sql) => {
      database.overtake();
      return sql.query('WRITE').catch(handle);
    });
    await expect(writing).rejects.toThrow(message);
    expect(database.log).not.toContain('WRITE');
  });
});
