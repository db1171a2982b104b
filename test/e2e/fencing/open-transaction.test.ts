// @module-tag postgres
// What a callback may do when fencedWrite joins a transaction that is already open.
import { randomUUID } from 'node:crypto';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { FENCE_TABLE_SQL, fencedWrite, type SqlRunner } from '@latchkey/sdk';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase, insert } from './fence-database.js';

const role = `tenant_${randomUUID().slice(0, 8)}`;
let database: FenceDatabase;
beforeAll(async () => {
  database = await FenceDatabase.create();
  const other = `CREATE SCHEMA other; SET search_path = other; ${FENCE_TABLE_SQL}; INSERT INTO latchkey_fence VALUES ('orders/42', 9)`;
  await queryOnce(database.url, `CREATE ROLE ${role}; CREATE SCHEMA tenant; ${other}`);
});
beforeEach(() => database.clear());

type Work = (sql: SqlRunner) => Promise<unknown>;
const TRANSACTIONS: Record<string, (write: Work) => Promise<unknown>> = {
  pg: async (write) => {
    const client = await database.client();
    await client.query('BEGIN');
    await fencedWrite(client, fence(1), (sql) => write(sql));
    await client.query('COMMIT');
  },
  TypeORM: async (write) =>
    (await database.dataSource()).transaction((manager) => fencedWrite(manager, fence(1), (sql) => write(sql))),
  'another fencedWrite': (write) =>
    fencedWrite(database.pool(), fence(1), (outer) => fencedWrite(outer, fence(1), (sql) => write(sql))),
};

describe.each(Object.entries(TRANSACTIONS))('in a transaction of %s', (_name, inTransaction) => {
  it.each([
    'SET LOCAL search_path = tenant',
    'SET LOCAL search_path = other',
    'SET LOCAL ROLE :role',
    'SET LOCAL SESSION AUTHORIZATION :role',
    'SET TRANSACTION READ ONLY',
    'SAVEPOINT own; ROLLBACK TO own; RELEASE own; SET LOCAL ROLE :role',
  ])('runs %s in the callback, after a nested call', async (statement) => {
    await inTransaction(async (sql) => {
      await fencedWrite(sql, fence(1, 'nested'), (nested) => insert(nested, 'kept'));
      await sql.query(statement.replace(':role', role));
    });
    expect(await database.notes()).toEqual(['kept']);
  });

  it('may not call set_config', async () => {
    await queryOnce(
      database.url,
      `REVOKE ALL ON FUNCTION set_config FROM PUBLIC; GRANT ALL ON latchkey_fence, notes TO ${role}`,
    );
    await inTransaction(async (sql) => {
      await sql.query(`SET LOCAL ROLE ${role}`);
      await fencedWrite(sql, fence(1, 'nested'), (nested) => insert(nested, 'kept'));
    });
    expect(await database.notes()).toEqual(['kept']);
  });

  it("deletes the fence's row with its resource", async () => {
    await inTransaction((sql) => sql.query('DELETE FROM latchkey_fence'));
    expect(await queryOnce(database.url, 'SELECT FROM latchkey_fence')).toEqual([]);
  });
});
