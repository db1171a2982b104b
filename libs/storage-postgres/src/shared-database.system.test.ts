// @module-tag postgres
import { expect, it } from 'vitest';
import { createLogin, createManagedDatabase } from '../../../test/support/managed-postgres.js';
import { queryOnce } from '../../../test/support/postgres.js';
import { BusyStore, expectWholeStore } from './test-support/busy-store.js';

const NAMESAKES = ['migrations', 'typeorm_metadata', 'store', 'identity', 'claim', 'peer', 'checkpoint'];

async function useStore(url: string): Promise<void> {
  const store = await BusyStore.open(url);
  await store.work(2);
  expect(await queryOnce(url, 'SELECT FROM latchkey.log_batch WHERE first_index = 1')).toEqual([]);
  expect(await expectWholeStore(url)).toBe(store.lastIndex);
}

it('needs no right but its schema, and gives none through the default privileges of others', async () => {
  const { url, adminUrl } = await createManagedDatabase();
  const shop = await createLogin(adminUrl, 'shop');
  await queryOnce(adminUrl, `ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO ${shop.username}`);
  await useStore(url);
  await expect(queryOnce(url, 'CREATE SCHEMA other')).rejects.toThrow('permission denied');
  const granted = `SELECT FROM information_schema.table_privileges WHERE grantee = $1`;
  expect(await queryOnce(url, granted, [shop.username])).toEqual([]);
});

it.each(['public', 'latchkey, public', `''`])(
  "leaves the application's tables alone, with its role and the search_path %s",
  async (path) => {
    const { adminUrl } = await createManagedDatabase();
    await queryOnce(adminUrl, NAMESAKES.map((name) => `CREATE TABLE public.${name} (note text)`).join(';'));
    await queryOnce(adminUrl, `ALTER ROLE CURRENT_USER SET search_path = ${path}`);
    await useStore(adminUrl);
    const sizes = `SELECT pg_relation_size(oid)::int AS size FROM pg_class WHERE relnamespace = 'public'::regnamespace`;
    expect(await queryOnce(adminUrl, sizes)).toEqual(NAMESAKES.map(() => ({ size: 0 })));
  },
);

it.each([
  'CREATE PUBLICATION everything FOR ALL TABLES',
  'REVOKE ALL ON pg_stat_activity FROM PUBLIC',
  `ALTER ROLE $role SET default_transaction_isolation = serializable; ALTER ROLE $role SET bytea_output = escape;
   ALTER ROLE $role SET idle_in_transaction_session_timeout = 1`,
])('works after %s', async (statements) => {
  const { url, superuserUrl } = await createManagedDatabase();
  await queryOnce(superuserUrl, statements.replaceAll('$role', new URL(url).username));
  await useStore(url);
});

it('keeps its connection for checkpoints if it may not list the sessions', async () => {
  const { url, superuserUrl } = await createManagedDatabase();
  await queryOnce(superuserUrl, 'REVOKE ALL ON pg_stat_activity FROM PUBLIC');
  const { checkpoints, upkeep } = await BusyStore.open(url);
  const session = (): Promise<unknown> => checkpoints.select({ text: 'SELECT pg_backend_pid()' });
  const before = await session();
  await Promise.allSettled([upkeep.runRound()]);
  expect(await session()).toEqual(before);
});
