import { beforeEach, describe, expect, it, vi } from 'vitest';
import {
  catchWarnings,
  FakeClient,
  FakePool,
  FakePostgres,
  FENCE,
  planned,
  selected,
} from '../test-support/fake-postgres.js';
import { FakeDataSource, repositoryOf } from '../test-support/fake-typeorm.js';
import { connectionSource } from './connections.js';
import { fencedWrite } from './fence-guard.js';
import { originalOf, type SqlRunner } from './sql-runner.js';

const warnings = catchWarnings();
let database: FakePostgres;
let pool: FakePool;
beforeEach(() => void (pool = new FakePool((database = new FakePostgres()))));

const write = (sql: SqlRunner) => sql.query('WRITE');
const newRunner = () => new FakeDataSource(pool).createQueryRunner();

const POOLS = Object.entries<() => SqlRunner>({
  'a pg pool': () => pool,
  'a DataSource': () => new FakeDataSource(pool),
  'an EntityManager of TypeORM 0.3': () => new FakeDataSource(pool, 'connection').manager,
  'a Repository': () => repositoryOf(new FakeDataSource(pool).manager),
});
const CONNECTIONS = Object.entries<() => SqlRunner>({
  'a pg client': () => new FakeClient(database),
  'a QueryRunner': newRunner,
  'the manager of a QueryRunner': () => newRunner().manager,
});

describe.each([...POOLS, ...CONNECTIONS])('a fenced write on %s', (_, source) => {
  it('asks only for the id and the state of its transaction', async () => {
    expect(await fencedWrite(source(), FENCE, (sql) => write(sql).then(() => 'result'))).toBe('result');
    expect(database.log).toEqual(['BEGIN', 'FENCE', 'id?', 'WRITE', 'state?', 'COMMIT']);
    expect([database.states, warnings()]).toEqual([['committed'], []]);
  });

  it('rolls back with the error of the callback', async () => {
    await expect(fencedWrite(source(), FENCE, (sql) => write(sql).then(planned))).rejects.toThrow('planned');
    expect([database.commands, warnings()]).toEqual(['BEGIN, FENCE, WRITE, ROLLBACK', []]);
  });

  it.each([
    [write, /^BEGIN, FENCE, SAVEPOINT (\w+), FENCE, MARK, WRITE, RELEASE SAVEPOINT \1, COMMIT$/],
    [
      (_sql: SqlRunner) => planned(),
      /^BEGIN, FENCE, SAVEPOINT (\w+), FENCE, MARK, ROLLBACK TO SAVEPOINT \1, .*COMMIT$/,
    ],
  ])('runs a nested call for its resource in a savepoint (%#)', async (inner, commands) => {
    const sql = source();
    await fencedWrite(sql, FENCE, (_sql) => fencedWrite(sql, FENCE, inner).catch(() => undefined));
    expect(database.commands).toMatch(commands);
  });
});

describe.each(POOLS)('a connection from %s', (_, source) => {
  it('goes back once, with no listener left on it', async () => {
    const sql = source();
    await fencedWrite(sql, FENCE, (_sql) => fencedWrite(sql, FENCE, write));
    const listeners = pool.clients.flatMap((client) => [...client.eventNames(), ...client.connection.eventNames()]);
    expect([pool.releases, listeners]).toEqual([[false], []]);
  });

  it('sends no statement after the callback has committed', async () => {
    const writing = fencedWrite(source(), FENCE, async (sql) => {
      await sql.query('COMMIT AND CHAIN');
      await write(sql);
    });
    await expect(writing).rejects.toThrow('has ended');
    expect(database.log).not.toContain('WRITE');
  });
});

describe('with pg', () => {
  it('the loss of a connection is no uncaught error', async () => {
    const lose = (_sql: SqlRunner) => Promise.resolve(pool.clients[0]?.emit('error', new Error('lost')));
    await expect(fencedWrite(pool, FENCE, lose)).resolves.toBe(true);
  });

  it.each(['reports', 'is asked for'])('a client that %s its open transaction gets a savepoint', async (how) => {
    const client = new FakeClient(database);
    if (how !== 'reports') Object.assign(client, { getTransactionStatus: undefined });
    await fencedWrite(client, FENCE, write);
    await client.query('BEGIN');
    await fencedWrite(client, FENCE, write);
    expect(database.commands).toMatch(
      /^BEGIN, FENCE, WRITE, COMMIT, BEGIN, SAVEPOINT (\w+), .*, RELEASE SAVEPOINT \1$/,
    );
  });

  it.each([
    ['a count of connections', () => ({ totalCount: 1 })],
    ['repositories', () => ({ getRepository: () => undefined })],
    ['a DataSource', () => ({ dataSource: new FakeDataSource(pool) })],
  ])('an object that only has %s is no pool', (_, members) => {
    const sql = { query: planned, ...members() };
    expect(connectionSource(sql)).toMatchObject({ sql, isOwnObject: true });
  });
});

it.each(['I', 'T'])('an unknown object on a database with the status %s gets no BEGIN', async (status) => {
  database.script['status?'] = () => selected(status);
  const writing = fencedWrite({ query: (text: string) => pool.query(text) }, FENCE, write);
  await expect(writing).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'sql' } });
  expect(database.log).toEqual(['status?']);
});

describe('with TypeORM', () => {
  it('a runner that cannot connect is released, and the next call has its turn', async () => {
    const dataSource = new FakeDataSource(pool);
    const runner = Object.assign(dataSource.createQueryRunner(), { connect: planned });
    Object.assign(dataSource, { createQueryRunner: () => runner });
    for (let count = 0; count < 2; count += 1)
      await expect(fencedWrite(dataSource, FENCE, write)).rejects.toMatchObject({ message: 'planned' });
    expect([database.log, pool.releases]).toEqual([[], [false, false]]);
  });

  it('the callback gets the QueryRunner that was passed, and otherwise the manager', async () => {
    const runner = newRunner();
    const given = (sql: SqlRunner) => fencedWrite(sql, FENCE, async (client) => originalOf(client));
    expect(await given(runner)).toBe(runner);
    expect(await given(repositoryOf(runner.manager))).toBe(runner.manager);
  });

  it("an application's mock of an open transaction needs no subscribers, and no manager on its runner", async () => {
    const runner = newRunner();
    await runner.startTransaction();
    const queryRunner = { isTransactionActive: true, query: runner.query.bind(runner) };
    const manager = { ...queryRunner, queryRunner, getRepository: String, dataSource: { createQueryRunner: String } };
    await fencedWrite(manager, FENCE, write);
    expect(database.commands).toContain('WRITE, RELEASE SAVEPOINT');
  });

  it('a driver may lack access to its client', async () => {
    const dataSource = new FakeDataSource(pool);
    const runner = Object.assign(dataSource.createQueryRunner(), { connect: undefined });
    Object.assign(dataSource, { createQueryRunner: () => runner });
    await fencedWrite(dataSource, FENCE, write);
    expect(database.states).toEqual(['committed']);
  });

  it.each([
    [0, 'BEGIN, ROLLBACK'],
    [1, 'BEGIN, SAVEPOINT latchkey_fence'],
  ])('a failed start inside %i transactions rolls back only one of its own', async (depth, commands) => {
    const runner = newRunner();
    if (depth > 0) await runner.startTransaction();
    runner.afterStart = planned;
    database.script['SAVEPOINT latchkey_fence'] = planned;
    database.script['ROLLBACK'] = () => Promise.reject(new Error('gone'));
    await expect(fencedWrite(runner, FENCE, write)).rejects.toThrow('planned');
    expect(database.commands).toBe(commands);
  });

  it('a savepoint that the callback left open does not take the place of the commit', async () => {
    await fencedWrite(newRunner(), FENCE, (runner) => runner.startTransaction());
    expect(database.commands).toBe('BEGIN, FENCE, SAVEPOINT typeorm_1, RELEASE SAVEPOINT typeorm_1, COMMIT');
  });

  it('the callback may commit', async () => {
    await fencedWrite(newRunner(), FENCE, (runner) => runner.commitTransaction());
    expect(database.commands).toBe('BEGIN, FENCE, COMMIT, FENCE, COMMIT');
  });

  it('a mock that never reports a transaction gets its commit', async () => {
    const runner = Object.defineProperty(newRunner(), 'isTransactionActive', { get: () => false, set: String });
    const commit = vi.spyOn(runner, 'commitTransaction');
    await fencedWrite(runner, FENCE, write);
    expect(commit).toHaveBeenCalledOnce();
  });

  it('a savepoint that Postgres lacks leaves no transaction open', async () => {
    const runner = newRunner();
    const writing = fencedWrite(runner, FENCE, async (sql) => {
      await sql.startTransaction();
      await sql.query('RELEASE SAVEPOINT typeorm_1');
      await planned();
    });
    await expect(writing).rejects.toThrow('planned');
    expect([database.states, runner.isTransactionActive]).toEqual([['aborted'], false]);
    await fencedWrite(runner, FENCE, write);
    expect(database.commands).toMatch(/BEGIN, FENCE, WRITE, COMMIT$/);
  });

  it("a savepoint that cannot be rolled back does not end the caller's transaction", async () => {
    const runner = newRunner();
    await runner.startTransaction();
    database.script['ROLLBACK TO SAVEPOINT latchkey_fence'] = planned;
    await expect(fencedWrite(runner, FENCE, (_sql) => planned())).rejects.toThrow('planned');
    expect([database.states, runner.isTransactionActive]).toEqual([['in progress'], true]);
  });
});
