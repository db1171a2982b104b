// @module-tag postgres
import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { MIGRATION_LOCK } from '../connection/pooler/session-names.js';
import { StoreConnection } from '../connection/store-connection.js';
import { CHECKPOINT_TABLE, CLAIM_TABLE, IDENTITY_TABLE, STORE_FORMAT, STORE_TABLE } from '../schema-names.js';
import { CLUSTER, failureOf, N1 } from '../test-support/log-stores.js';
import { emptyStoreUrl } from '../test-support/reused-database.js';
import { claimStore, migrate, pendingChanges } from './store-claim.js';
import { NEWEST_STORE_FORMAT } from './store-format.js';

const OWNERSHIP = { nodeId: N1, clusterId: CLUSTER };
const [A, B, C, D] = [randomUUID(), randomUUID(), randomUUID(), randomUUID()];
/** What fences the log, the checkpoints and the identity, and the latest claim on record. */
const FENCES = `
  SELECT store.owner, store.epoch::int, checkpoint.epoch::int AS "checkpointEpoch", identity.owner AS "identityOwner",
         (SELECT max(epoch)::int FROM ${CLAIM_TABLE}) AS recorded
  FROM ${STORE_TABLE} store, ${CHECKPOINT_TABLE} checkpoint, ${IDENTITY_TABLE} identity`;

const fencesOf = (owner: string, epoch: number) => [
  { owner, epoch, checkpointEpoch: epoch, identityOwner: owner, recorded: epoch },
];

async function connect(url: string): Promise<StoreConnection> {
  const connection = await StoreConnection.open(url, 'test');
  onTestFinished(() => connection.end());
  return connection;
}

/** A store that `A` has claimed. */
async function claimedStore() {
  const url = await emptyStoreUrl();
  const connection = await connect(url);
  const { claim } = await claimStore(connection, OWNERSHIP, { owner: A });
  return { url, connection, claim };
}

describe('a claim of the store, FAILURE-MODES 33', () => {
  it.each([
    ['no', undefined],
    ['the', A],
  ])('that names %s owner moves every fence to the next epoch', async (_which, previousOwner) => {
    const { url, connection, claim } = await claimedStore();
    const next = await claimStore(connection, OWNERSHIP, { owner: B, previousOwner });
    expect(next).toEqual({ claim: { storeId: claim.storeId, epoch: claim.epoch + 1 }, format: STORE_FORMAT });
    expect(await queryOnce(url, FENCES)).toEqual(fencesOf(B, claim.epoch + 1));
  });

  it('that names another owner, or is for another node, changes and locks nothing', async () => {
    const { url, connection, claim } = await claimedStore();
    for (const [ownership, previousOwner, code] of [
      [OWNERSHIP, C, 'fenced'],
      [OWNERSHIP, null, 'fenced'],
      [{ ...OWNERSHIP, nodeId: 'n2' }, A, 'foreign'],
      [{ ...OWNERSHIP, clusterId: 'other' }, undefined, 'foreign'],
    ] as const) {
      expect(await failureOf(claimStore(connection, ownership, { owner: B, previousOwner }))).toMatchObject({ code });
      expect(await queryOnce(url, `${FENCES} FOR UPDATE NOWAIT`)).toEqual(fencesOf(A, claim.epoch));
      await connection.client.query('ROLLBACK');
    }
  });

  it('succeeds for only one of the standbys that name the same owner', async () => {
    const { url, claim } = await claimedStore();
    const claimAs = async (owner: string): Promise<string> => {
      const connection = await connect(url);
      // A loser that has waited for the row keeps its lock until then.
      await claimStore(connection, OWNERSHIP, { owner, previousOwner: A }).finally(() => void connection.end());
      return owner;
    };
    const claims = await Promise.allSettled([B, C, D].map(claimAs));
    const winners = claims.flatMap((each) =>
      each.status === 'fulfilled' ? fencesOf(each.value, claim.epoch + 1) : [],
    );
    expect(await queryOnce(url, FENCES)).toEqual(winners);
  });

  it('takes effect whole or not at all', async () => {
    const { url, connection, claim } = await claimedStore();
    const other = await connect(url);
    await other.client.query(`BEGIN; LOCK ${CLAIM_TABLE} IN SHARE MODE`);
    await connection.client.query('SET lock_timeout = 1');
    await expect(claimStore(connection, OWNERSHIP, { owner: B })).rejects.toThrow('lock timeout');
    expect(await queryOnce(url, FENCES)).toEqual(fencesOf(A, claim.epoch));
  });

  it('accepts the newest format, and no newer one', async () => {
    const { connection } = await claimedStore();
    const claimWith = async (format: number): Promise<unknown> => {
      await connection.client.query(`BEGIN; UPDATE ${STORE_TABLE} SET format = ${format}`);
      return claimStore(connection, OWNERSHIP, { owner: B, previousOwner: A, hasBegun: true });
    };
    expect(await failureOf(claimWith(NEWEST_STORE_FORMAT + 1))).toMatchObject({ code: 'foreign' });
    await connection.client.query('ROLLBACK');
    expect(await claimWith(NEWEST_STORE_FORMAT)).toMatchObject({ format: NEWEST_STORE_FORMAT });
  });
});

describe('the tables', () => {
  it('need the lock of migrations only if one is missing, and not for old views', async () => {
    const url = await emptyStoreUrl();
    const [connection, migrating] = [await connect(url), await connect(url)];
    await migrating.client.query('SELECT pg_advisory_lock($1)', [MIGRATION_LOCK]);
    await connection.client.query('SET lock_timeout = 1');
    await migrate(connection);
    const pendingAfter = async (statement: string): Promise<string[]> => {
      await connection.client.query(`ROLLBACK; BEGIN; ${statement}`);
      return [await pendingChanges(connection), await pendingChanges(connection, true)];
    };
    expect(await pendingAfter('')).toEqual(['none', 'none']);
    const forget = 'DELETE FROM latchkey.migrations WHERE id = (SELECT max(id) FROM latchkey.migrations)';
    expect(await pendingAfter(forget)).toEqual(['tables', 'tables']);
    expect(await pendingAfter(`COMMENT ON VIEW latchkey.lock_requests IS 'old'`)).toEqual(['views', 'views']);
    await migrate(connection);
    expect(await pendingChanges(connection)).toBe('none');
  });

  it('of a new database get a store from the first claim only, and never one for a successor', async () => {
    const url = await createDatabase();
    const [connection, twin] = [await connect(url), await connect(url)];
    // A failed statement would end the transaction.
    await connection.client.query('BEGIN');
    expect(await pendingChanges(connection)).toBe('tables');
    await connection.client.query('SELECT; COMMIT');
    await Promise.all([migrate(connection), migrate(twin)]);
    expect(await pendingChanges(connection)).toBe('none');
    const successor = claimStore(twin, OWNERSHIP, { owner: B, previousOwner: A });
    expect(await failureOf(successor)).toMatchObject({ code: 'corrupt' });
    await claimStore(connection, OWNERSHIP, { owner: A, previousOwner: null });
    expect(await queryOnce(url, FENCES)).toEqual(fencesOf(A, 1));
    await connection.client.query(`DELETE FROM ${STORE_TABLE}`);
    expect(await failureOf(claimStore(connection, OWNERSHIP, { owner: A }))).toMatchObject({ code: 'corrupt' });
  });
});
