// @module-tag postgres
import { Client } from 'pg';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { queryOnce } from '../../../../test/support/postgres.js';
import { META, metaOf, RowDatabase, rowOf } from '../test-support/row-database.js';

/** More than one statement deletes. */
const MANY_ROWS = 5_000;
const WAIT = { timeout: 60_000, interval: 20 };

let database: RowDatabase;

beforeEach(async () => {
  database = await RowDatabase.create();
});

afterEach(() => database.close());

describe('a staged snapshot whose rows take minutes to delete', () => {
  it('does not block loading the log once it is discarded', async () => {
    const { checkpoints, stores } = database;
    const staging = await checkpoints.stageSnapshot(metaOf(5));
    await staging.append(Array.from({ length: MANY_ROWS }, (_, number) => rowOf(META, number)));
    const other = new Client({ connectionString: database.url });
    await other.connect();
    try {
      await other.query('BEGIN; SELECT 1 FROM latchkey.state_row FOR UPDATE');
      await staging.discard();
      await stores.logStore.load();
    } finally {
      await other.end();
    }
    await database.save(3, [rowOf(META, 1)]);
    const left = () => queryOnce(database.url, 'SELECT DISTINCT generation FROM latchkey.state_row');
    await vi.waitFor(async () => expect(await left()).toHaveLength(1), WAIT);
  });
});
