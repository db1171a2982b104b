import { randomUUID } from 'node:crypto';
import { logIndex } from '@latchkey/raft';
import { queryOnce, testPostgres, urlOfDatabase } from '../../../../test/support/postgres.js';
import { STORE_FORMAT, STORE_TABLE } from '../schema-names.js';
import { loadedStoreAt } from './log-stores.js';

let database: Promise<string> | undefined;

export const newHistory = () => ({ storeId: randomUUID(), wantsVoteBack: false, joinedIndex: logIndex(0) });

/** An empty store, in a database that this process creates once, on the run's server. That saves each test the migrations. */
export async function emptyStoreUrl(): Promise<string> {
  const url = await (database ??= create());
  const store = await loadedStoreAt(url);
  await store.reset(newHistory());
  await store.close();
  await queryOnce(url, `UPDATE ${STORE_TABLE} SET format = ${STORE_FORMAT}`);
  return url;
}

async function create(): Promise<string> {
  const [{ url }, name] = [await testPostgres(), `reused_${randomUUID().slice(-12)}`];
  await queryOnce(url, `CREATE DATABASE ${name}`);
  return urlOfDatabase(url, name);
}
