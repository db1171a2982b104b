// @module-tag postgres
import { randomUUID } from 'node:crypto';
import type { CopyWatch } from '@latchkey/replica';
import { Client } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { queryOnce } from '../../../../test/support/postgres.js';
import { CHECKPOINT_TABLE, STORE_TABLE } from '../schema-names.js';
import { CLUSTER, failureOf, N1 } from '../test-support/log-stores.js';
import { emptyStoreUrl } from '../test-support/reused-database.js';
import { ConfirmedState } from './confirmed-state.js';

const [SELF, OTHER] = [randomUUID(), randomUUID()];
const WRITTEN = { term: 3, lastIndex: 20, checkpointIndex: 10 };
const store = (columns: string): string => `UPDATE ${STORE_TABLE} SET ${columns}`;

function confirmedState(copies?: Pick<CopyWatch, 'assertSameTables'>): ConfirmedState {
  const state = new ConfirmedState({ nodeId: N1, clusterId: CLUSTER }, SELF, copies as CopyWatch | undefined);
  state.claim = { storeId: 'store', epoch: 5 };
  state.raise(WRITTEN);
  return state;
}

/** A session that sees a store with all that `confirmedState` knows of. It never commits. */
async function session(): Promise<Client> {
  const client = new Client({ connectionString: await emptyStoreUrl() });
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(`
    BEGIN;
    ${store(`owner = '${SELF}', store_id = 'store', epoch = 5, current_term = 3, last_index = 20`)};
    UPDATE ${CHECKPOINT_TABLE} SET snapshot_index = 10;
    SAVEPOINT complete`);
  return client;
}

const IN_RECOVERY = `
  CREATE FUNCTION latchkey.pg_is_in_recovery() RETURNS boolean LANGUAGE sql AS 'SELECT true';
  SET search_path = latchkey, pg_catalog`;

const CHANGES: readonly (readonly [statement: string, loss: string | null])[] = [
  ['SELECT', null],
  [store('current_term = 4, last_index = 21'), null],
  [store('current_term = 2'), 'it had term 3, and has 2'],
  [store('last_index = 19'), 'it had 20 entries, and has 19'],
  [`UPDATE ${CHECKPOINT_TABLE} SET snapshot_index = 9`, 'it had checkpoint 10, and has 9'],
  // The load reports that as damage.
  [`DELETE FROM ${CHECKPOINT_TABLE}`, null],
  [`DELETE FROM ${STORE_TABLE}`, `${STORE_TABLE} is missing its row`],
  [`ALTER TABLE ${STORE_TABLE} RENAME TO gone`, `${STORE_TABLE} is missing its row`],
  [store(`owner = '${OTHER}', epoch = 6, last_index = 0`), null],
  [store(`owner = '${OTHER}'`), 'it lacks claim 5 of this process'],
  [store(`owner = '${OTHER}', epoch = 4`), 'it lacks claim 5 of this process'],
  // The load refuses these as foreign.
  [store(`node_id = 'n2', last_index = 0`), null],
  [store(`cluster_id = 'other', last_index = 0`), null],
  [`${store('last_index = 19')}; ${IN_RECOVERY}`, null],
];

describe('what a database has lost, FAILURE-MODES 32', () => {
  it('is found by comparing it with the confirmed writes, once the process has claimed it', async () => {
    const [client, state] = [await session(), confirmedState()];
    const unclaimed = Object.assign(confirmedState(), { claim: null });
    for (const [statement, loss] of CHANGES) {
      await client.query(`ROLLBACK TO complete; ${statement}`);
      expect([await state.findLoss(client), await unclaimed.findLoss(client)], statement).toEqual([loss, null]);
    }
  });

  it('does not include what a truncation or a reset removes, even during the comparison', async () => {
    const client = await session();
    await client.query(store('last_index = 15'));
    for (const steps of [['truncation'], ['reset'], ['truncation', 'reset']]) {
      const state = confirmedState();
      const during = state.findLoss(client);
      if (steps.includes('truncation')) state.shortenLog(15);
      if (steps.includes('reset')) state.reset();
      expect([await during, await state.findLoss(client)], steps.join()).toEqual([null, null]);
    }
  });

  it('is a rollback for a single process, and a copy for one with standbys', async () => {
    const client = await session();
    const withStandbys = confirmedState({ assertSameTables: async () => undefined });
    await withStandbys.assertNotRolledBack(client);
    const refusing = confirmedState({ assertSameTables: () => Promise.reject(new Error('other tables')) });
    await expect(refusing.assertNotRolledBack(client)).rejects.toThrow('other tables');
    await client.query(store('last_index = 19'));
    expect(await failureOf(withStandbys.assertNotRolledBack(client))).toMatchObject({ code: 'fenced' });
    const failure = await failureOf(confirmedState().assertNotRolledBack(client));
    expect(failure).toMatchObject({ code: 'corrupt', isRollback: true });
  });

  it.each([
    ['is nothing if a successor writes to another store', false],
    ['is the claim if a predecessor writes to an older copy', true],
  ])('%s, with a lower epoch', async (_what, isSameStore) => {
    const url = await emptyStoreUrl();
    const [own] = await queryOnce(url, `SELECT store_id, epoch FROM ${STORE_TABLE}`);
    const [client, state] = [new Client({ connectionString: url }), confirmedState()];
    await client.connect();
    onTestFinished(() => client.end());
    const epoch = Number(own?.['epoch']) + 1;
    state.claim = { storeId: isSameStore ? String(own?.['store_id']) : 'other', epoch };
    const comparison = { isOver: false };
    const found = state.findLoss(client).finally(() => (comparison.isOver = true));
    const write = async (): Promise<void> => {
      while (!comparison.isOver) await queryOnce(url, store('epoch = epoch'));
    };
    const [loss] = await Promise.all([found, write()]);
    expect(loss).toBe(isSameStore ? `it lacks claim ${epoch} of this process` : null);
  });

  it('includes the claim, if it has another store that nobody writes to', async () => {
    const client = await session();
    await client.query(store(`owner = '${OTHER}', store_id = 'other', epoch = 1`));
    expect(await confirmedState().findLoss(client)).toBe('it lacks claim 5 of this process');
  });
});

it('remembers each confirmed write until a truncation or a reset removes it', () => {
  const state = confirmedState();
  state.raise({ term: 4 });
  state.shortenLog(30);
  expect([state.logEnd, state.hasCheckpoint]).toEqual([{ ...WRITTEN, storeId: 'store', term: 4 }, true]);
  state.shortenLog(15);
  expect(state.logEnd).toMatchObject({ term: 4, lastIndex: 15 });
  state.reset();
  expect([state.logEnd, state.hasCheckpoint]).toMatchObject([{ term: 0, lastIndex: 0 }, false]);
  state.claim = null;
  expect(state.logEnd).toBeNull();
});
