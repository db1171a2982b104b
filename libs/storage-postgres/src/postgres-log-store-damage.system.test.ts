// @module-tag postgres
import { describe, expect, it } from 'vitest';
import { term } from '@latchkey/raft';
import { createDatabase, queryOnce } from '../../../test/support/postgres.js';
import { append, command, failureOf, loadedStoreAt, N1, storeAt } from './test-support/log-stores.js';

describe('damaged store, FAILURE-MODES 29', () => {
  async function databaseWithLog(entryTerm = 1): Promise<string> {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    await store.persist({
      hardState: { currentTerm: term(3), votedFor: N1 },
      truncateFrom: null,
      entries: [command(1, entryTerm)],
    });
    await store.persist(append(command(2, entryTerm), command(3, entryTerm)));
    await store.persist(append(command(4, entryTerm)));
    await store.close();
    return url;
  }

  it.each([
    ['a flipped byte of an entry', 'SET bytes = set_byte(bytes, 4, 255)', '2 to 3'],
    ['a changed term', 'SET last_term = 2', '2 to 3'],
  ])('with %s is never returned, and the row is named', async (_damage, change, named) => {
    const url = await databaseWithLog();
    await queryOnce(url, `UPDATE latchkey.log_batch ${change} WHERE first_index = 2`);
    const error = await failureOf(storeAt(url).load());
    expect(error.code).toBe('corrupt');
    expect(error.message).toContain(named);
  });

  it('with a lost row in the middle is noticed', async () => {
    const url = await databaseWithLog();
    await queryOnce(url, 'DELETE FROM latchkey.log_batch WHERE first_index = 2');
    expect(await failureOf(storeAt(url).load())).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/rows are missing/),
    });
  });

  it('with a row of another history in the middle is noticed, though the row is whole', async () => {
    const url = await databaseWithLog();
    const columns = 'first_term, last_term, previous_checksum, checksum, bytes';
    const [row] = await queryOnce(
      await databaseWithLog(2),
      `SELECT format('%s, %s, %s, %s, %L', ${columns}) AS values FROM latchkey.log_batch WHERE first_index = 2`,
    );
    await queryOnce(
      url,
      `UPDATE latchkey.log_batch SET (${columns}) = (${String(row?.['values'])}) WHERE first_index = 2`,
    );
    const error = await failureOf(storeAt(url).load());
    expect(error.code).toBe('corrupt');
    expect(error.message).toContain('entries 2 to 3 does not chain to the previous row');
  });

  it('with a lost last row is not taken for a shorter log', async () => {
    const url = await databaseWithLog();
    await queryOnce(url, 'DELETE FROM latchkey.log_batch WHERE first_index = 4');
    expect(await failureOf(storeAt(url).load())).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/ends with entry 3/),
    });
  });

  it('with another vote than was written is noticed', async () => {
    const url = await databaseWithLog();
    await queryOnce(url, `UPDATE latchkey.store SET voted_for = 'n2'`);
    expect(await failureOf(storeAt(url).load())).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/latchkey.store is damaged/),
    });
  });

  it('without its table is damaged, not new', async () => {
    const url = await databaseWithLog();
    await queryOnce(url, 'DROP TABLE latchkey.log_batch CASCADE');
    expect(await failureOf(storeAt(url).load())).toMatchObject({ code: 'corrupt' });
  });
});
