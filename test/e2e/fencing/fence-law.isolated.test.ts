// @module-tag postgres
import pg from 'pg';
import { DataSource } from 'typeorm';
import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { fencedWrite, fenceSql, isStaleFencingToken, StaleFencingTokenError } from '@latchkey/sdk';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase, insert, NOTE } from './fence-database.js';
import { checkLaw, SOURCES, WRITES_TABLE_SQL } from './fence-law.mjs';

vi.mock('../../../apps/sdk/src/options/option-warnings.js');

const SEED = Number(process.env['PROPERTY_SEED'] ?? 1);
const RUNS = Number(process.env['FENCE_RUNS'] ?? 40);

let database: FenceDatabase;
beforeAll(async () => {
  database = await FenceDatabase.create();
  await queryOnce(database.url, WRITES_TABLE_SQL);
});
beforeEach(() => database.clear());

const overtake = (): Promise<unknown> => queryOnce(database.url, `BEGIN; ${fenceSql(fence(2))}; COMMIT`);

describe('a fenced write that reports success was fenced', () => {
  it.each(SOURCES)('for generated callbacks on a %s', async (source) => {
    const sdk = { fencedWrite, fenceSql, isStaleFencingToken };
    const outcomes = await checkLaw({ sdk, pg, DataSource, url: database.url, source, seed: SEED, numRuns: RUNS });
    expect(outcomes.resolved).toBeGreaterThan(0);
    expect(outcomes.stale).toBeGreaterThan(0);
  });

  it("after the callback's own commit", async () => {
    const write = fencedWrite(await database.client(), fence(1), async (db) => {
      await db.query('COMMIT');
      await overtake();
      await insert(db, 'stale').catch(String);
    });
    await expect(write).rejects.toThrow(StaleFencingTokenError);
    expect(await database.notes()).toEqual([]);
  });

  it("after a rollback to a savepoint of the caller's transaction", async () => {
    const client = await database.client();
    await client.query('BEGIN; SAVEPOINT earlier');
    const write = fencedWrite(client, fence(1), async (db) => {
      await db.query('ROLLBACK TO earlier');
      await overtake();
      await insert(db, 'stale');
    });
    await expect(write).rejects.toThrow(StaleFencingTokenError);
    expect(await database.notes()).toEqual([]);
  });

  it('after such a rollback and another call, in a transaction that an earlier call has marked', async () => {
    const write = (await database.dataSource()).transaction(async (manager) => {
      await fencedWrite(manager, fence(1, 'first'), (db) => insert(db, 'first'));
      await manager.query('SAVEPOINT earlier');
      await fencedWrite(manager, fence(1), async (db) => {
        await db.query('ROLLBACK TO earlier; SAVEPOINT typeorm_1');
        await overtake();
        await fencedWrite(db, fence(1, 'nested'), (nested) => insert(nested, 'stale'));
      });
    });
    await expect(write).rejects.toThrow(StaleFencingTokenError);
    expect(await database.notes()).toEqual([]);
  });
});

describe('a callback that commits in batches', () => {
  it('gets no second batch from TypeORM', async () => {
    const write = fencedWrite(await database.dataSource(), fence(1), async (manager) => {
      await manager.insert(NOTE, { text: 'kept' });
      await manager.queryRunner?.commitTransaction();
      await expect(manager.transaction((batch) => insert(batch, 'unfenced'))).rejects.toThrow('has ended');
      await manager.getRepository(NOTE).insert({ text: 'unfenced' });
    });
    await expect(write).rejects.toThrow('has ended');
    expect(await database.notes()).toEqual(['kept']);
  });

  it('leaves no failed transaction in the pool of TypeORM, whose savepoint is gone', async () => {
    const dataSource = await database.dataSource(1);
    const write = fencedWrite(dataSource, fence(1), (manager) =>
      manager.transaction((inner) => inner.query('COMMIT AND CHAIN')),
    );
    await expect(write).rejects.toThrow('has ended');
    await insert(dataSource, 'next');
    expect(await database.notes()).toEqual(['next']);
  });

  it("gets the refusal in pg's callback, and leaves no listener on the connection", async () => {
    const pool = database.pool({ max: 1 });
    const listeners = (): Promise<number> =>
      fencedWrite(pool, fence(1, 'other'), (client) =>
        Promise.resolve(Object(client).connection.listenerCount('readyForQuery')),
      );
    const before = await listeners();
    let refusal: unknown;
    const write = fencedWrite(pool, fence(1), async (client) => {
      await client.query('COMMIT AND CHAIN');
      await overtake();
      refusal = await new Promise((done) => client.query('SELECT 1', done));
    });
    await expect(write).rejects.toThrow(StaleFencingTokenError);
    expect(String(refusal)).toContain('has ended');
    expect(await listeners()).toBe(before);
  });
});
