import { runInThisContext } from 'node:vm';
import { beforeEach, describe, expect, it } from 'vitest';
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
import { fencedWrite, StaleFencingTokenError } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

const warnings = catchWarnings();
let database: FakePostgres;
let client: FakeClient;
/** Cannot say whether it is one connection. */
let adapter: SqlRunner;
beforeEach(() => {
  client = new FakeClient((database = new FakePostgres()));
  adapter = { query: (text, values) => client.query(text, values) };
});

const succeed = () => Promise.resolve('done');

describe('a callback that declares no parameter', () => {
  // From text, because the compiler would change the spaces.
  it.each([
    ['(limit = 100) => Promise.resolve(limit)', 'number'],
    ['async (\n  limit = 100\n) => limit', 'number'],
    ['(async (limit = 100) => limit).bind(null)', 'number'],
    ['(...args) => Promise.resolve(args[0])', 'object'],
    ['async ( ...args ) => args[0]', 'object'],
    ['(async function () { return arguments[0]; })', 'object'],
  ])('from a pool, written as %j, has a first argument of the type %s', async (source, type) => {
    expect(typeof (await fencedWrite(new FakePool(database), FENCE, runInThisContext(source)))).toBe(type);
  });

  it('gets a connection only if it is not the one that was passed', async () => {
    const { manager } = new FakeDataSource(new FakePool(database)).createQueryRunner();
    const given = (sql: SqlRunner) => fencedWrite(sql, FENCE, (...args: unknown[]) => Promise.resolve(args));
    expect([await given(manager), await given(repositoryOf(manager))]).toEqual([[], [manager]]);
  });

  it('only gets a warning for its rollback', async () => {
    await fencedWrite(adapter, FENCE, () => adapter.query('ROLLBACK'));
    expect(warnings()).toEqual(['FENCE_OUTSIDE_TRANSACTION']);
    await expect(fencedWrite(adapter, FENCE, (sql) => sql.query('ROLLBACK'))).rejects.toThrow('was rolled back');
  });
});

describe('an adapter', () => {
  /** Each is a server process and, in a transaction, its start. An error stands for a failed statement. */
  function respond(sessions: (string | Error)[], slowEnd = '2', quickEnd = '1') {
    let count = 0;
    database.script['pid?'] = () => {
      const session = sessions[count++ % 2];
      return session instanceof Error ? Promise.reject(session) : selected(session);
    };
    database.script['slow clock?'] = () => selected(slowEnd);
    database.script['clock?'] = () => selected(quickEnd);
  }

  it.each([
    [['1 ', '1 '], '2', '1', []],
    [['1 5.5', '1 6.5'], '2', '1', []],
    [['1 5.5', '1 5.5'], '2', '1', ['FENCE_IN_TRANSACTION']],
    [['1 5.5', '2 5.5'], '1', '2', []],
    [['1 ', '2 '], '1', '1', []],
    [['1 ', '2 '], '2', 'unclear', []],
    [['1 ', new Error('failed')], '2', '1', []],
    [['1 ', ''], '2', '1', []],
  ])('with the sessions %j and the clocks %s and %s is one connection', async (sessions, slow, quick, expected) => {
    respond(sessions, slow, quick);
    await fencedWrite(adapter, FENCE, succeed);
    await fencedWrite(adapter, FENCE, succeed);
    expect([database.commands, warnings()]).toEqual(['BEGIN, FENCE, COMMIT, BEGIN, FENCE, COMMIT', expected]);
    expect(database.log.filter((name) => name === 'slow clock?').length).toBeLessThanOrEqual(1);
  });

  it('hides a pool if a statement overtakes another, and gets checks around the writes from then on', async () => {
    respond(['1 ', '2 ']);
    expect(await fencedWrite(adapter, FENCE, () => adapter.query('WRITE').then(succeed))).toBe('done');
    expect([database.commands, warnings()]).toEqual(['FENCE, WRITE, FENCE', ['FENCE_HIDDEN_POOL']]);
    respond(['1 ', '1 ']);
    await expect(fencedWrite(adapter, FENCE, (_sql) => planned())).rejects.toThrow('cannot begin a transaction');
    const overtaken = fencedWrite(adapter, FENCE, () => Promise.resolve(database.overtake()));
    await expect(overtaken).rejects.toThrow(StaleFencingTokenError);
  });

  it('is not examined inside its own transaction', async () => {
    await fencedWrite(adapter, FENCE, () => {
      database.log.length = 0;
      return fencedWrite(adapter, FENCE, succeed);
    });
    expect(database.log).not.toContain('pid?');
  });

  it.each([
    ['a pg client', () => client],
    ['a mock of Sinon', () => ({ query: Object.assign(client.query.bind(client), { isSinonProxy: true }) })],
  ])('is not examined if it is %s', async (_, source) => {
    await fencedWrite(source(), FENCE, succeed);
    expect(database.log[0]).toBe('BEGIN');
  });
});
