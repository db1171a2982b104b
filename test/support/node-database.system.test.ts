// @module-tag postgres
// @module-tag pgrep
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { NodeDatabase } from './node-database.js';
import { scratchDirectory } from './scratch.js';
import { waitFor } from './wait-for.js';

it('locks all tables although a transaction takes them in the opposite order', async () => {
  await using database = await NodeDatabase.start(scratchDirectory());
  await database.query('CREATE SCHEMA latchkey; CREATE TABLE latchkey.a (); CREATE TABLE latchkey.b ()');
  const [first, second] = (await database.query(`SELECT tablename FROM pg_tables WHERE schemaname = 'latchkey'`)).map(
    ({ tablename }) => `DELETE FROM latchkey.${String(tablename)}`,
  );
  const node = new Client({ connectionString: database.directUrl }).on('error', () => undefined);
  onTestFinished(() => node.end());
  await node.connect();
  await node.query(`BEGIN; ${second}`);

  const locking = database.lockTables('EXCLUSIVE');
  await waitFor('a wait for a lock', async () => (await database.query('SELECT FROM pg_locks WHERE NOT granted'))[0]);
  const [unlock] = await Promise.all([locking, node.query(`${first}; COMMIT`)]);

  expect(
    await database.query(`SELECT FROM pg_locks WHERE relation IS NOT NULL AND mode = 'ExclusiveLock'`),
  ).toHaveLength(2);
  await unlock();
});
