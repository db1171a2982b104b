// @module-tag postgres
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { FENCE_TABLE_SQL, fencedWrite, fenceSql, guardFence, isStaleFencingToken } from '@latchkey/sdk';
import type { Fence, SqlRunner } from '@latchkey/sdk';
import { freePorts } from '../../support/launcher/free-ports.js';
import { queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';
import { fence, FenceDatabase, insert, NOTE } from './fence-database.js';

let database: FenceDatabase;
beforeAll(async () => void (database = await FenceDatabase.create()));
beforeEach(() => database.clear());

/** Several statements in one text are a transaction. */
const alone = (each: Fence): string => `${fenceSql(each)}; SELECT`;

const verdictOf = (check: Promise<unknown>): Promise<string> =>
  check.then(
    () => 'passed',
    (error: unknown) => (isStaleFencingToken(error) ? 'stale' : error instanceof TypeError ? 'unclear' : String(error)),
  );

describe('guardFence through an adapter', () => {
  const VALUES: Record<string, (text: string) => unknown> = {
    string: String,
    number: Number,
    bigint: BigInt,
    object: (text) => ({ digits: text }),
  };
  const ROWS: Record<string, (token: unknown) => unknown> = {
    object: (token) => ({ token }),
    renamed: (token) => ({ Token: token }),
    array: (token) => [token],
    value: (token) => token,
    map: (token) => new Map([['token', token]]),
    emptyObject: () => ({}),
    emptyArray: () => [],
    undefined: () => undefined,
  };
  type Wrap = (rows: unknown[]) => unknown;
  const WITH_ROWS: Record<string, Wrap> = {
    pg: (rows) => ({ rows, rowCount: rows.length }),
    typeorm: (rows) => rows,
    postgresJs: (rows) => Object.assign(rows, { count: rows.length, command: 'INSERT' }),
    sequelize: (rows) => [rows, rows.length],
    withMetadata: (rows) => [rows, { rows }],
    listOfResults: (rows) => [{ rows }],
  };
  const WITHOUT_ROWS: Record<string, Wrap> = {
    nothing: () => undefined,
    count: (rows) => rows.length,
    countInList: (rows) => [rows.length],
    countAfterNull: (rows) => [null, rows.length],
    firstRowInList: (rows) => [Object(rows[0]).other],
    constantRow: () => ({ rows: [{ token: '-5' }] }),
  };

  async function verdicts(client: Client, wrap: Wrap, toRow: (token: string) => unknown): Promise<string[]> {
    const query = async (text: string, values?: unknown[]): Promise<unknown> =>
      wrap((await client.query(text, values)).rows.map((row) => ('token' in row ? toRow(row.token) : row)));
    const found = [];
    await client.query('BEGIN');
    // 0 and 1 are also counts of rows.
    for (const token of [0, 1, 1, 0, 10, 1, 5, Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER - 1])
      found.push(await verdictOf(guardFence({ query }, fence(token))));
    await client.query('ROLLBACK');
    return found;
  }

  it.each(Object.entries(WITH_ROWS))(
    'decides as Postgres did, for every form of row in a result of %s',
    async (_, wrap) => {
      const client = await database.client();
      for (const [rowName, toRow] of Object.entries(ROWS))
        for (const [valueName, parse] of Object.entries(VALUES))
          expect(
            (await verdicts(client, wrap, (token) => toRow(parse(token)))).join(' '),
            `${rowName} of ${valueName}`,
          ).toBe('passed passed passed stale passed stale stale passed stale');
    },
  );

  it.each(Object.entries(WITHOUT_ROWS))('passes no token if the result is %s', async (_, wrap) => {
    expect(new Set(await verdicts(await database.client(), wrap, (token) => ({ token })))).toEqual(
      new Set(['unclear']),
    );
  });
});

describe('outside a transaction', () => {
  it('guardFence is refused, whatever hides the pool', async () => {
    const [client, pool, dataSource] = [await database.client(), database.pool(), await database.dataSource()];
    await dataSource.transaction((outer) => outer.transaction((manager) => guardFence(manager, fence(2))));
    const wrapped: SqlRunner = { query: (text, values) => pool.query(text, values) };
    for (const sql of [client, pool, dataSource, dataSource.manager, dataSource.getRepository(NOTE), wrapped])
      await expect(guardFence(sql, fence(2))).rejects.toThrow('outside a transaction');
  });

  it.each(['simple', 'extended'])('fenceSql is refused in the %s protocol, but not in one', async (queryMode) => {
    const [client, statement] = [await database.client(), { text: fenceSql(fence(2)), queryMode }];
    await expect(client.query(statement)).rejects.toMatchObject({ code: '25P01' });
    expect(await queryOnce(database.url, 'TABLE latchkey_fence')).toEqual([]);
    for (const each of ['BEGIN', statement, 'SAVEPOINT own', statement, 'COMMIT']) await client.query(each);
    expect(await queryOnce(database.url, 'SELECT token FROM latchkey_fence')).toEqual([{ token: '2' }]);
  });
});

describe('the wait for the row', () => {
  const CHECKS = Object.entries<(sql: SqlRunner) => Promise<unknown>>({
    fenceSql: (sql) => sql.query(fenceSql(fence(2))),
    guardFence: (sql) => guardFence(sql, fence(2)),
    adapter: (sql) => guardFence({ query: (text, values) => sql.query(text, values) }, fence(2)),
    fencedWrite: (sql) => fencedWrite(sql, fence(2), (same) => same.query('SELECT 1')),
  });

  it.each(CHECKS)("of %s is 10 s or the session's lock_timeout, which it leaves as it is", async (_, check) => {
    const client = await database.client();
    await client.query(`BEGIN; CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN INSERT INTO notes VALUES (current_setting(''lock_timeout'')); RETURN NEW; END';
      CREATE TRIGGER note BEFORE INSERT ON latchkey_fence FOR EACH ROW EXECUTE FUNCTION note()`);
    for (const own of ['0', '2min']) {
      await client.query(`SET LOCAL lock_timeout = '${own}'`);
      await check(client);
      expect((await client.query('SHOW lock_timeout')).rows).toEqual([{ lock_timeout: own }]);
    }
    expect((await client.query('TABLE notes')).rows).toEqual([{ text: '10s' }, { text: '2min' }]);
    await client.query('ROLLBACK');
  });
});

describe('fenceSql', () => {
  const CHECKS = [(sql: SqlRunner, each: Fence) => sql.query(fenceSql(each)), guardFence] as const;
  const piece = fc.constantFrom(...`' " ? $1 $$ :id \\ % ; -- /* é 🔒`.split(' '), '\n', '\ud800');
  const name = fc.array(fc.oneof(piece, fc.string()), { maxLength: 5 }).map((pieces) => pieces.join(''));

  it('shares its tokens with guardFence, for any name', async () => {
    const client = await database.client();
    const step = fc.tuple(fc.constantFrom(...CHECKS), fc.nat(4));
    await fc.assert(
      fc.property(name, fc.array(step, { minLength: 3 }), fc.boolean(), async (resource, steps, isStandard) => {
        await client.query(`DELETE FROM latchkey_fence; SET standard_conforming_strings = ${isStandard}`);
        expect(fenceSql({ resource, token: 1 })).not.toMatch(/[?$:\\%@{]/);
        let highest = 0;
        for (const [check, token] of steps) {
          await client.query('BEGIN');
          expect(await verdictOf(check(client, { resource, token }))).toBe(token < highest ? 'stale' : 'passed');
          await client.query('COMMIT');
          highest = Math.max(highest, token);
        }
        const { rows } = await client.query('SELECT * FROM latchkey_fence');
        expect(rows).toEqual([{ resource: Buffer.from(resource).toString(), token: String(highest) }]);
      }),
      { numRuns: 50 },
    );
  });

  it('commits nothing after a swallowed refusal', async () => {
    const client = await database.client();
    await client.query(alone(fence(10)));
    await client.query('BEGIN');
    await insert(client, 'before');
    await expect(client.query(fenceSql(fence(5)))).rejects.toThrow('orders/42: token 5 is older than one already seen');
    await expect(insert(client, 'after')).rejects.toThrow('transaction is aborted');
    await client.query('COMMIT');
    expect(await database.notes()).toEqual([]);
  });

  it.each([
    ['READ COMMITTED', 'COMMIT', /^stale$/],
    ['READ COMMITTED', 'ROLLBACK', /^passed$/],
    ['REPEATABLE READ', 'COMMIT', /could not serialize/],
    ['SERIALIZABLE', 'COMMIT', /could not serialize/],
  ])('at %s waits for the %s of a higher token', async (level, end, verdict) => {
    const [newer, older] = [await database.client(), await database.client()];
    for (const check of CHECKS) {
      await database.clear();
      await newer.query(`BEGIN; ${fenceSql(fence(10))}`);
      await older.query(`BEGIN ISOLATION LEVEL ${level}`);
      const waiting = verdictOf(check(older, fence(5)));
      await expect.poll(() => database.sessions(`wait_event_type = 'Lock'`)).toBe(1);
      await newer.query(end);
      expect(await waiting).toMatch(verdict);
      await older.query('ROLLBACK');
    }
  });

  it('uses the table on the search path, and says if there is none', async () => {
    const client = await database.client();
    await client.query(alone(fence(10)));
    await client.query('CREATE SCHEMA tenant; SET search_path = tenant');
    expect(await verdictOf(client.query(alone(fence(5))))).toContain('Create it with FENCE_TABLE_SQL');
    await client.query(FENCE_TABLE_SQL);
    expect(await verdictOf(client.query(alone(fence(5))))).toBe('passed');
  });

  it('is not blamed for an error that quotes it, its message or its code', async () => {
    const client = await database.client();
    for (const text of [fenceSql(fence(5)), 'orders/42: token 5 is older than one already seen', 'LKF01'])
      expect(await verdictOf(client.query('SELECT CAST($1 AS int)', [text]))).toContain('invalid input syntax');
  });

  it('works through pgbouncer in transaction mode, as fencedWrite does', { tags: ['pgbouncer'] }, async () => {
    const pool = database.pool({ connectionString: await startPooler(new URL(database.url)) });
    await fencedWrite(pool, fence(10), (client) => insert(client, 'ten'));
    const write = (token: number): Promise<string> =>
      verdictOf(pool.query(`${fenceSql(fence(token))}; INSERT INTO notes VALUES ('${token}')`));
    expect(await Promise.all([write(5), write(10), write(9)])).toEqual(['stale', 'passed', 'stale']);
    expect(await database.notes()).toEqual(['10', 'ten']);
  });
});

async function startPooler({ port, pathname, username, password }: URL): Promise<string> {
  const [listenPort] = await freePorts(1);
  const file = join(scratchDirectory(), 'pgbouncer.ini');
  const settings = [
    '[databases]',
    `pooled = host=127.0.0.1 port=${port} dbname=${pathname.slice(1)} user=${username} ${password && `password=${password}`}`,
    '[pgbouncer]',
    'listen_addr = 127.0.0.1',
    `listen_port = ${listenPort}`,
    'unix_socket_dir =',
    'auth_type = any',
    'pool_mode = transaction',
    process.getuid?.() === 0 ? 'user = nobody' : '',
  ];
  writeFileSync(file, settings.join('\n'));
  const pooler = spawn('pgbouncer', [file], { stdio: 'ignore' });
  onTestFinished(() => void pooler.kill('SIGKILL'));
  const url = `postgres://${username}@127.0.0.1:${listenPort}/pooled`;
  await waitFor('pgbouncer', () => queryOnce(url, 'SELECT 1'));
  return url;
}
