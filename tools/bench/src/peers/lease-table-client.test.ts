// @module-tag postgres
import { Pool } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { createDatabase } from '../../../../test/support/postgres.js';
import { LEASE_TABLE_SCHEMA, LeaseTableClient } from './lease-table-client.js';

it('grants a new, released or expired lease to one caller, with a higher token', async () => {
  const pool = new Pool({ connectionString: await createDatabase(), max: 4 });
  // The database may be dropped while a connection is still closing.
  onTestFinished(() => pool.on('error', () => undefined).end());
  await pool.query(LEASE_TABLE_SCHEMA);
  const client = new LeaseTableClient(pool);
  const race = async (token: number): ReturnType<LeaseTableClient['tryAcquire']> => {
    const attempts = await Promise.all(Array.from({ length: 8 }, () => client.tryAcquire('a')));
    const granted = attempts.filter((lease) => lease !== null);
    expect(granted.map(({ fencingToken }) => fencingToken)).toEqual([token]);
    return granted[0] ?? null;
  };
  await (await race(1))?.release();
  const expired = await race(2);
  await pool.query(`UPDATE lease SET expires_at = expires_at - interval '10 seconds'`);
  await race(3);
  await expect(expired?.release()).rejects.toThrow('was lost');
  expect(await client.tryAcquire('a')).toBeNull();
});
