// @module-tag postgres
// @module-tag pgbouncer
import * as fc from 'fast-check';
import type { ClientBase } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Pooler } from '../../../../../test/support/poolers.js';
import { createDatabase } from '../../../../../test/support/postgres.js';
import { begin, copyOut, send, together } from './statement-batch.js';
import { StoreConnection } from '../store-connection.js';

const VALUES = `SELECT n, n::bigint AS big, ARRAY['a;'] AS list, '{"a":1}'::json, '\\x00ff'::bytea, NULL AS nothing FROM generate_series(1, 2) AS n`;
const STEPS: readonly ((client: ClientBase) => Promise<unknown>)[] = [
  (client) => send(client, VALUES),
  (client) => send(client, 'SELECT'),
  (client) => send(client, 'SELECT WHERE false'),
  (client) => send(client, `SELECT current_setting('enable_sort')`),
  (client) => copyOut(client, VALUES, 1),
  (client) => send(client, 'SELECT missing()', /42883/),
  (client) => send(client, 'SELECT 1 / (2 - n) FROM generate_series(1, 2) AS n', /22012/),
  (client) => send(client, 'SELECT 1 / 0', /42883/),
  (client) => send(client, 'SELECT').then(() => Promise.reject(new Error('a check has failed'))),
];

describe.each(['directly', 'through a pooler'])('statements that are sent together %s', (route) => {
  async function connected(): Promise<ClientBase> {
    const url = await createDatabase();
    const pooler = route === 'directly' ? null : await Pooler.pgbouncer(url);
    const connection = await StoreConnection.open(pooler?.url ?? url, 'test');
    onTestFinished(() => connection.end().then(() => pooler?.[Symbol.asyncDispose]()));
    return connection.client;
  }

  it('give the results, or the first error, that they give one after the other', async () => {
    const client = await connected();
    const inTurn = async (steps: typeof STEPS): Promise<unknown[]> => {
      const results = [];
      for (const step of steps) results.push(await step(client));
      return results;
    };
    expect(await send(client, VALUES)).toEqual((await client.query(VALUES)).rows);
    expect(await inTurn(STEPS.slice(5, 7))).toEqual([[], []]);
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...STEPS), { maxLength: 6 }), async (steps) => {
        expect(await together(steps.map((step) => step(client))).catch(String)).toEqual(
          await inTurn(steps).catch(String),
        );
      }),
    );
  });

  it('commit nothing after an error, and can read a snapshot', async () => {
    const client = await connected();
    await client.query('CREATE TABLE t (n integer)');
    const writes = ['BEGIN', 'INSERT INTO t VALUES (1)', 'SELECT 1 / 0', 'INSERT INTO t VALUES (2)', 'COMMIT'];
    await expect(together(writes.map((text) => send(client, text)))).rejects.toThrow('division by zero');
    await client.query('ROLLBACK');
    const [, rows] = await together([
      begin(client, 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE t IN ACCESS SHARE MODE'),
      send(client, `SELECT count(*), current_setting('transaction_isolation') AS level FROM t`),
      send(client, 'COMMIT'),
    ]);
    expect(rows).toEqual([{ count: '0', level: 'repeatable read' }]);
  });
});
