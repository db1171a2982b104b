// @module-tag postgres
import { describe, expect, it } from 'vitest';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { StoreConnection } from './store-connection.js';

describe('a transaction whose host has died in the middle', () => {
  it('is ended by the server after a minute: its locks would keep the next process out for hours', async () => {
    const connection = await StoreConnection.open(await createDatabase(), 'latchkey n1');
    const { rows } = await connection.client.query('SHOW idle_in_transaction_session_timeout');
    await connection.end();
    expect(rows).toEqual([{ idle_in_transaction_session_timeout: '1min' }]);
  });
});

describe('limits that an administrator has set for all sessions', () => {
  it('do not end a long transaction of a node, nor a connection that waits for work', async () => {
    const url = await createDatabase();
    // Older servers lack one or both of these settings.
    const limits = `SELECT name, setting FROM pg_settings WHERE name IN ('transaction_timeout', 'idle_session_timeout')`;
    const known = await queryOnce(url, limits);
    const database = new URL(url).pathname.slice(1);
    for (const { name } of known) await queryOnce(url, `ALTER DATABASE ${database} SET ${String(name)} = '30s'`);
    const connection = await StoreConnection.open(url, 'latchkey n1');
    const { rows } = await connection.client.query(limits);
    await connection.end();
    expect(rows).toEqual(known.map(({ name }) => ({ name, setting: '0' })));
  });
});
