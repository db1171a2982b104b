// @module-tag postgres
import { Client } from 'pg';
import { describe, expect, it } from 'vitest';
import { term } from '@latchkey/raft';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { createPostgresStores } from '../postgres-stores.js';
import {
  append,
  CLUSTER,
  command,
  failureOf,
  indicesOf,
  loadedStoreAt,
  meta,
  N1,
  storeAt,
} from '../test-support/log-stores.js';
import type { LogRow } from './log-row.js';
import { BEGIN_READING, readTail } from './log-reader.js';

/** Each entry has a row of its own. */
async function databaseWith(count: number, entryTerm = 1): Promise<string> {
  const url = await createDatabase();
  const store = await loadedStoreAt(url);
  await store.persist({ hardState: { currentTerm: term(3), votedFor: N1 }, truncateFrom: null, entries: [] });
  for (let index = 1; index <= count; index += 1) await store.persist(append(command(index, entryTerm)));
  await store.close();
  return url;
}

async function tailOf(url: string): ReturnType<typeof readTail> {
  const client = new Client(url);
  await client.connect();
  try {
    await client.query(BEGIN_READING);
    return await readTail(client);
  } finally {
    await client.end();
  }
}

const load = (url: string, rows: readonly LogRow[]) =>
  storeAt(url, { nodeId: N1, clusterId: CLUSTER, takePreviewedRows: () => rows }).load();

describe('a load that is given the rows of a preview', () => {
  it.for([
    { given: 'the whole log', count: 4, entryTerm: 1, from: 0 },
    { given: 'its end', count: 4, entryTerm: 1, from: 2 },
    { given: 'a log that has grown since', count: 3, entryTerm: 1, from: 1 },
    { given: 'a log that has lost its end since', count: 6, entryTerm: 1, from: 2 },
    { given: 'rows beyond its end', count: 6, entryTerm: 1, from: 5 },
    { given: 'another history of the same length', count: 4, entryTerm: 2, from: 0 },
  ])('returns what is stored: $given', async ({ count, entryTerm, from }) => {
    const { logRows: rows } = await tailOf(await databaseWith(count, entryTerm));
    const url = await databaseWith(4);
    const { entries } = await load(url, rows.slice(from));
    expect(entries).toHaveLength(4);
    expect(entries).toEqual((await load(url, [])).entries);
  });

  it('notices that the row before them is missing', async () => {
    const url = await databaseWith(4);
    const { logRows: rows } = await tailOf(url);
    await queryOnce(url, 'DELETE FROM latchkey.log_batch WHERE first_index = 2');
    expect(await failureOf(load(url, rows.slice(2)))).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/rows are missing/),
    });
  });
});

describe('the tail of a log whose rows have the entries 1, 2 to 3, and 4', () => {
  async function databaseSavedAt(index: number): Promise<string> {
    const url = await databaseWith(1);
    const { logStore, checkpoints } = createPostgresStores({ url, nodeId: N1, clusterId: CLUSTER });
    await logStore.load();
    await logStore.persist(append(command(2), command(3)));
    await logStore.persist(append(command(4)));
    await checkpoints.save({ meta: meta(index), changes: [] });
    await logStore.close();
    return url;
  }

  it.for([
    { saved: 1, entries: [2, 3, 4], fetched: [2, 4] },
    { saved: 2, entries: [3, 4], fetched: [2, 4] },
    { saved: 3, entries: [4], fetched: [4] },
    { saved: 4, entries: [], fetched: [] },
  ])('has no row that the checkpoint $saved covers in full', async ({ saved, entries, fetched }) => {
    const url = await databaseSavedAt(saved);
    const tail = await tailOf(url);
    expect(indicesOf(tail.entries)).toEqual(entries);
    expect(tail.logRows.map(({ firstIndex }) => firstIndex)).toEqual(fetched);
    expect(indicesOf((await load(url, tail.logRows)).entries)).toEqual([1, 2, 3, 4]);
  });

  it.for([
    { saved: 3, damage: 'UPDATE latchkey.log_batch SET checksum = 1 WHERE last_index = 3' },
    { saved: 4, damage: 'UPDATE latchkey.log_batch SET checksum = 1 WHERE last_index = 4' },
    { saved: 3, damage: 'UPDATE latchkey.log_batch SET last_term = 2 WHERE last_index = 3' },
    { saved: 3, damage: 'DELETE FROM latchkey.log_batch WHERE last_index = 4' },
    { saved: 1, damage: 'DELETE FROM latchkey.log_batch WHERE last_index = 3' },
  ])('is refused after the checkpoint $saved and $damage', async ({ saved, damage }) => {
    const url = await databaseSavedAt(saved);
    await queryOnce(url, damage);
    expect(await failureOf(tailOf(url))).toMatchObject({ code: 'corrupt' });
  });
});
