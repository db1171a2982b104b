// A fenced transaction ends with the hold of its token.
import { getEventListeners } from 'node:events';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { ClientClosedError } from '../errors/latchkey-error.js';
import { track } from '../test-support/client-world.js';
import { fakeHold, type FakeHold } from '../test-support/fake-holds.js';
import { catchWarnings, FakeClient, FakePool, FakePostgres, planned } from '../test-support/fake-postgres.js';
import { FakeDataSource } from '../test-support/fake-typeorm.js';
import { fencedWrite, StaleFencingTokenError, type Fence } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

const LOSS = new Error('the lock was lost');

catchWarnings();
let database: FakePostgres;
let pool: FakePool;
let hold: FakeHold;
let fence: Fence;
beforeEach(() => {
  pool = new FakePool((database = new FakePostgres()));
  hold = fakeHold();
  fence = { resource: 'job', token: hold.fencingToken };
});

const write = (sql: SqlRunner) => sql.query('WRITE');

/** A fenced write whose callback has written, and waits for `finish`. */
async function hanging(sql: SqlRunner) {
  const { promise, resolve: finish } = Promise.withResolvers<unknown>();
  const writing = fencedWrite(sql, fence, (client) => write(client).then(() => promise));
  const outcome = track(writing);
  await microtasksDone();
  return { writing, outcome, finish };
}

describe.each(
  Object.entries<() => SqlRunner>({ 'a pg pool': () => pool, 'a DataSource': () => new FakeDataSource(pool) }),
)('the end of a hold, on %s,', (_, source) => {
  it('ends the call at once, closes the connection, and then ends its transaction on the server', async () => {
    const { writing } = await hanging(source());
    const closed = Promise.withResolvers<void>();
    const [client, end] = [pool.clients[0] ?? expect.fail(), vi.fn(() => closed.promise)];
    Object.assign(client, { end });
    const query = vi.spyOn(pool, 'query');
    hold.end(LOSS);
    await expect(writing).rejects.toBe(LOSS);
    await microtasksDone();
    expect([end.mock.calls.length, pool.releases.length, query.mock.calls]).toEqual([1, 1, []]);
    closed.resolve();
    await microtasksDone();
    expect(query.mock.calls).toEqual([[expect.stringContaining('pg_terminate_backend'), ['0']]]);
    expect([database.commands, client.connection.eventNames()]).toEqual([expect.stringMatching(/WRITE, SELECT/), []]);
  });

  it('lets the next call of the holder learn of it', async () => {
    const sql = source();
    const [first, second] = [await hanging(sql), await hanging(sql)];
    hold.end(LOSS);
    for (const { writing } of [first, second]) await expect(writing).rejects.toBe(LOSS);
    expect(database.log.filter((name) => name === 'WRITE')).toHaveLength(1);
  });
});

describe("the end of a hold, on a pool's connection,", () => {
  it('releases a runner of TypeORM whose driver lacks access to its client', async () => {
    const dataSource = new FakeDataSource(pool);
    const runner = Object.assign(dataSource.createQueryRunner(), { connect: undefined });
    const { writing } = await hanging(Object.assign(dataSource, { createQueryRunner: () => runner }));
    hold.end(LOSS);
    await expect(writing).rejects.toBe(LOSS);
    expect(pool.releases).toHaveLength(1);
  });

  it('drops the connection, and ends no session if the transaction has no known id', async () => {
    database.script['id?'] = planned;
    const { writing } = await hanging(pool);
    const query = vi.spyOn(pool, 'query');
    hold.end(LOSS);
    await expect(writing).rejects.toBe(LOSS);
    await microtasksDone();
    expect([pool.releases, query.mock.calls]).toEqual([[true], []]);
  });

  it('waits for the callback if the client closes, which keeps the lock until then', async () => {
    const { writing, outcome, finish } = await hanging(pool);
    hold.end(new ClientClosedError());
    await microtasksDone();
    expect([outcome.state, pool.releases]).toEqual(['pending', [true]]);
    finish(null);
    await expect(writing).rejects.toThrow(ClientClosedError);
  });

  it('is reported as a stale token to a holder that was overtaken', async () => {
    hold.end(LOSS);
    database.tokens.set('job', fence.token + 1);
    await expect(fencedWrite(pool, fence, write)).rejects.toThrow(StaleFencingTokenError);
  });

  it('is not needed for a rollback', async () => {
    await expect(fencedWrite(pool, fence, (_sql) => planned())).rejects.toThrow('planned');
    expect([database.commands, pool.releases]).toEqual(['BEGIN, FENCE, ROLLBACK', [false]]);
  });
});

describe("the end of a hold, on the caller's own connection,", () => {
  it.each([
    ['returns', () => null],
    ['throws', planned],
  ])('fails the transaction at once, and rolls back when the callback %s', async (_, result) => {
    const { writing, outcome, finish } = await hanging(new FakeClient(database));
    hold.end(LOSS);
    await microtasksDone();
    expect([outcome.state, database.log.at(-1)]).toEqual(['pending', expect.stringMatching(/^DO 'BEGIN RAISE/)]);
    finish(result());
    await expect(writing).rejects.toBe(LOSS);
    expect(database.states).toEqual(['aborted']);
  });

  it('does not concern a call that has ended', async () => {
    const client = new FakeClient(database);
    expect(await fencedWrite(client, fence, (_sql) => Promise.resolve('result'))).toBe('result');
    await expect(fencedWrite(client, fence, (_sql) => planned())).rejects.toMatchObject({ message: 'planned' });
    expect(getEventListeners(hold.ended, 'abort')).toEqual([]);
  });
});
