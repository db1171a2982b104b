// @module-tag postgres
import { Client } from 'pg';
import { describe, expect, it } from 'vitest';
import { term } from '@latchkey/raft';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { append, CLUSTER, command, failureOf, loadedStoreAt, N1, storeAt } from '../test-support/log-stores.js';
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

async function previewedRows(url: string): Promise<readonly LogRow[]> {
  const client = new Client(url);
  await client.connect();
  try {
    await client.query(BEGIN_READING);
    return (await readTail(client)).logRows;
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
    const rows = await previewedRows(await databaseWith(count, entryTerm));
    const url = await databaseWith(4);
    const { entries } = await load(url, rows.slice(from));
    expect(entries).toHaveLength(4);
    expect(entries).toEqual((await load(url, [])).entries);
  });

  it('notices that the row before them is missing', async () => {
    const url = await databaseWith(4);
    const rows = await previewedRows(url);
    await queryOnce(url, 'DELETE FROM latchkey.log_batch WHERE first_index = 2');
    expect(await failureOf(load(url, rows.slice(2)))).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/rows are missing/),
    });
  });
});
