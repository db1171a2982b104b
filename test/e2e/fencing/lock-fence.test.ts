// @module-tag postgres
// The `fence` option, and fenced transactions that end with their hold.
import * as fc from 'fast-check';
import type { PoolClient } from 'pg';
import type { EntityManager } from 'typeorm';
import { afterEach, beforeAll, beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { fencedWrite, fenceSql, guardFence, StaleFencingTokenError } from '@latchkey/sdk';
import type { Fence, FencedTransaction, Latchkey, LockContext, SqlRunner } from '@latchkey/sdk';
import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase, insert } from './fence-database.js';

let database: FenceDatabase;
let cluster: TestCluster;
let client: Latchkey;
let rival: Latchkey;
beforeAll(async () => void (database = await FenceDatabase.create()));
beforeEach(async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  await database.clear();
  cluster = await createTestCluster();
  [client, rival] = [await cluster.connect(), await cluster.connect()];
});
afterEach(() => cluster.close());

const POOLS = Object.entries<(size: number) => Promise<SqlRunner>>({
  'a pg pool': (max) => Promise.resolve(database.pool({ max })),
  'a DataSource': (size) => database.dataSource(size),
});
const tokens = () => queryOnce(database.url, 'SELECT resource, CAST(token AS int) FROM latchkey_fence ORDER BY 1');
const busySessions = () =>
  database.sessions(`xact_start IS NOT NULL AND pid <> pg_backend_pid() AND backend_type = 'client backend'`);

function latch(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open = (): void => undefined;
  return { opened: new Promise<void>((resolve) => (open = resolve)), open };
}

describe.each(POOLS)('a lock with %s as its fence', (_, source) => {
  it('stays held after close() until the callback of its transaction has ended', async () => {
    const [started, gate] = [latch(), latch()];
    const work = (_sql: unknown) => (started.open(), gate.opened);
    const run = client.lock('a', { fence: await source(1) }).run(({ transaction }) => transaction(work));
    const outcome = run.catch((error: unknown) => error);
    await started.opened;
    const closed = client.close();
    await expect.poll(busySessions).toBe(0);
    await expect(rival.lock('a').acquire({ waitMs: 500 })).rejects.toMatchObject({ code: 'LOCK_WAIT_TIMEOUT' });
    gate.open();
    await closed;
    expect(await outcome).toMatchObject({ code: 'CLIENT_CLOSED', hasRun: true });
    await rival.lock('a').run(() => undefined);
  });

  it('records the token under each name before its holder starts, whatever its kind', async () => {
    const options = { fence: await source(1) };
    for (const [names, handle] of [
      [['a'], client.lock('a', options)],
      [['a'], client.rwLock('a', options).write()],
      [['a', 'b'], client.lockAll(['b', 'a'], options)],
      [['a', 'b'], client.timedLock(['b', 'a'], { ...options, ttlMs: 60_000 })],
    ] as const) {
      const check = async (held: { readonly fencingToken: number; readonly transaction: FencedTransaction }) => {
        expect(await tokens()).toEqual(names.map((resource) => ({ resource, token: held.fencingToken })));
        await held.transaction((sql) => insert(sql, String(held.fencingToken)));
      };
      await handle.run(check);
      for (const take of [() => handle.acquire(), () => handle.tryAcquire()]) {
        await using lock = await take();
        await check(Object(lock));
      }
    }
    expect(await database.notes()).toHaveLength(12);
  });

  it('refuses the former holder once the next has started, also for one of several names', async () => {
    const options = { fence: await source(2) };
    const former = await client.lockAll(['a', 'b'], options).acquire();
    await rival.lock('b').forceRelease();
    await rival.lock('b', options).run(async () => {
      await expect(former.transaction((sql) => insert(sql, 'stale'))).rejects.toThrow(StaleFencingTokenError);
    });
    expect(await database.notes()).toEqual([]);
  });

  it('releases the lock and calls nothing if the token cannot be recorded', async () => {
    await queryOnce(database.url, `INSERT INTO latchkey_fence VALUES ('a', 1000000)`);
    const work = vi.fn<() => void>();
    await expect(client.lock('a', { fence: await source(1) }).run(work)).rejects.toThrow(StaleFencingTokenError);
    expect([work.mock.calls, (await client.lock('a').inspect()).holders]).toEqual([[], []]);
  });

  it('ends the wait for a connection at waitMs, the signal and the end of the hold', async () => {
    const options = { fence: await source(1) };
    const [work, busy, freed, stop] = [vi.fn<() => void>(), latch(), latch(), new AbortController()];
    const lock = await client.lock('held', options).acquire();
    const blocking = fencedWrite(options.fence, fence(1), (_sql) => (busy.open(), freed.opened));
    await busy.opened;
    const failures = [
      client.lock('a', options).run(work, { waitMs: 500 }),
      client.timedLock('b', { ...options, ttlMs: 600_000 }).run(work, { signal: stop.signal }),
      client.lock('c', options).run(work, { maxHoldMs: 50 }),
      lock.transaction(async (_sql) => work()),
    ].map((call) => call.catch(String));
    await expect.poll(async () => (await rival.lock('b').inspect()).holders).toHaveLength(1);
    stop.abort(new Error('given up'));
    await lock.release();
    expect(await Promise.all(failures)).toEqual(
      ['no connection within waitMs', 'given up', 'maxHoldMs', 'held'].map((text) => expect.stringContaining(text)),
    );
    freed.open();
    await blocking;
    // The only connection is back in the pool.
    await options.fence.query('SELECT 1');
    expect([work.mock.calls, (await rival.listLocks()).locks]).toEqual([[], []]);
  });

  it('refuses options and a generator for its transaction', async () => {
    await client.lock('a', { fence: await source(1) }).run(async (context) => {
      const { transaction } = Object(context);
      const write = (sql: SqlRunner) => insert(sql, 'a');
      await expect(transaction(write, { isolationLevel: 'SERIALIZABLE' })).rejects.toThrow('takes no options');
      await expect(
        transaction(async function* (sql: SqlRunner) {
          yield write(sql);
        }),
      ).rejects.toThrow('generator');
    });
  });

  it('ends a hung transaction at maxHoldMs, so that twelve later callers write', async () => {
    const [pool, hung] = [await source(10), latch()];
    const write = (token: number, work: (sql: SqlRunner) => Promise<unknown>) => fencedWrite(pool, fence(token), work);
    const lock = await client.lock('other name').acquire({ maxHoldMs: 60_000 });
    const hanging = write(lock.fencingToken, (_sql) => (hung.open(), new Promise(() => undefined))).catch(String);
    await hung.opened;
    const later = Array.from({ length: 12 }, (_each, n) =>
      rival.lock('other name').run(({ fencingToken }) => write(fencingToken, (sql) => insert(sql, `${n}`))),
    );
    await cluster.advanceTime(60_000);
    await Promise.all(later);
    expect(await hanging).toContain('maxHoldMs');
    expect(await database.notes()).toHaveLength(12);
  });

  it('acknowledges only deposits that count, and lets a hung holder cost one connection, for generated programs', async () => {
    const pool = await source(2);
    await queryOnce(database.url, 'CREATE TABLE IF NOT EXISTS account (balance int)');
    const holder = fc.record({
      form: fc.constantFrom('transaction', 'fencedWrite'),
      hangs: fc.constantFrom('never', 'after reading', 'before writing', 'after writing', 'in a statement'),
      end: fc.constantFrom('maxHoldMs', 'force', 'session'),
      calls: fc.constantFrom(1, 3),
    });
    const balance = async (): Promise<number> =>
      (await queryOnce(database.url, 'TABLE account'))[0]?.['balance'] as number;
    const property = fc.property(fc.array(holder, { minLength: 2, maxLength: 4 }), async (holders) => {
      await queryOnce(database.url, 'DELETE FROM account; INSERT INTO account VALUES (0)');
      const writes: Promise<unknown>[] = [];
      let wakeFormer = (): Promise<unknown> => Promise.resolve();
      let acknowledged = 0;
      for (const { form, hangs, end, calls } of holders) {
        const [hung, woken, written] = [latch(), latch(), latch()];
        const at = async (point: typeof hangs): Promise<void> =>
          point === hangs ? (hung.open(), woken.opened) : undefined;
        const run = client.lock('account', { fence: pool }).run(
          async ({ transaction, fencingToken }) => {
            const read = await balance();
            // The former holder goes on between this holder's read and its write.
            await wakeFormer();
            await at('after reading');
            const write = async (sql: SqlRunner): Promise<void> => {
              await at('before writing');
              await sql.query('UPDATE account SET balance = $1', [read + 10]);
              await at('after writing');
              if (hangs === 'in a statement')
                await Promise.all([sql.query('SELECT pg_sleep(600)'), Promise.resolve().then(hung.open)]);
            };
            const start = () =>
              form === 'transaction' ? transaction(write) : fencedWrite(pool, fence(fencingToken, 'account'), write);
            const outcomes = await Promise.allSettled(Array.from({ length: calls }, start));
            if (outcomes.some(({ status }) => status === 'fulfilled')) acknowledged += 10;
            written.open();
          },
          { maxHoldMs: 60_000 },
        );
        writes.push(run.catch(String));
        await (hangs === 'never' ? run : hung.opened);
        wakeFormer = () => (woken.open(), written.opened);
        if (hangs === 'never') continue;
        await pool.query('SELECT 1');
        if (end === 'force') await rival.lock('account').forceRelease();
        else await (end === 'session' ? cluster.expireSession(client) : cluster.advanceTime(60_000));
      }
      await wakeFormer();
      await Promise.all(writes);
      await expect.poll(busySessions).toBe(0);
      const expected = holders.filter(({ hangs }) => hangs === 'never').length * 10;
      expect([await balance(), acknowledged]).toEqual([expected, expected]);
    });
    await fc.assert(property, { numRuns: Number(process.env['FENCE_RUNS'] ?? 12) });
  });
});

it('gives each database its own type of client', async () => {
  const [pool, dataSource] = [database.pool(), await database.dataSource()];
  await client
    .lock('a', { fence: pool })
    .run(({ transaction }) => transaction(async (sql) => expectTypeOf(sql).toEqualTypeOf<PoolClient>()));
  await client
    .lock('a', { fence: dataSource })
    .run(({ lock }) => lock.transaction(async (sql) => expectTypeOf(sql).toEqualTypeOf<EntityManager>()));
});

it('refuses a fence that cannot work, and transaction() without one', async () => {
  const pool = database.pool();
  for (const wrong of [{ query: pool.query.bind(pool) }, 'postgres://', true, null])
    expect(() => client.lock('a', { fence: wrong as never })).toThrow('a pg pool or a TypeORM DataSource');
  expect(() => client.semaphore('a', Object({ permits: 2, fence: pool }))).toThrow('several holders');
  for (const handle of [client.lock('a'), client.rwLock('a', { fence: pool }).read()])
    await expect(handle.run(({ transaction }) => transaction((sql) => insert(sql, 'a')))).rejects.toThrow('needs');
});

it("unlocks the row on the caller's own connection when the hold ends, and stores no later write", async () => {
  const [own, hung, woken] = [await database.client(), latch(), latch()];
  const lock = await client.lock('a').acquire();
  const writing = fencedWrite(own, fence(lock.fencingToken, 'a'), async (sql) => {
    hung.open();
    await woken.opened;
    await insert(sql, 'stale');
  });
  await hung.opened;
  await cluster.expireSession(client);
  await rival.lock('a', { fence: database.pool() }).run(({ transaction }) => transaction((sql) => insert(sql, 'next')));
  woken.open();
  await expect(writing).rejects.toMatchObject({ code: 'SESSION_LOST' });
  expect(await database.notes()).toEqual(['next']);
});

it("waits for a row in the caller's transaction no longer than its hold lasts", async () => {
  const [hung, next] = [await database.client(), await database.client()];
  await hung.query(`BEGIN; ${fenceSql(fence(0))}`);
  // Its own limit would never end the wait.
  await next.query(`SET lock_timeout = '1h'`);
  for (const [check, code] of [
    [guardFence, 'LOCK_WAIT_TIMEOUT'],
    [(sql: SqlRunner, each: Fence) => sql.query(fenceSql(each)), '55P03'],
  ] as const) {
    await next.query('BEGIN');
    let checking: Promise<unknown> | undefined;
    const work = ({ fencingToken }: LockContext) => (checking = check(next, fence(fencingToken)));
    await client.lock('orders/42').run(work, { maxHoldMs: 50 }).catch(String);
    await expect(checking).rejects.toMatchObject({ code });
    await next.query('ROLLBACK');
  }
});
