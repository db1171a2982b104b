// @module-tag postgres
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { Pooler } from '../../../../test/support/poolers.js';
import { queryOnce } from '../../../../test/support/postgres.js';
import { TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { StoreConnection } from '../connection/store-connection.js';
import { PLACE } from '../copies/fingerprint.js';
import type { PostgresLogStore } from '../postgres-log-store.js';
import { createPostgresStores } from '../postgres-stores.js';
import { STORE_ROW } from '../schema-names.js';
import {
  append,
  CLUSTER,
  command,
  failureOf,
  indicesOf,
  loadedStoreAt,
  meta,
  N1,
  row,
} from '../test-support/log-stores.js';
import { PostgresPreview } from './postgres-preview.js';

/** The row of the version of `locks/a` at revision 2. */
const VERSION = row('\x04\0\0\0\0\0\0\0\x02locks/a', 0);
const LEASE = row('\x02lease', 1);

type Options = { readonly storeId?: string; readonly place?: string; readonly isPooled?: boolean };

/** A store with two entries, and no checkpoint yet. */
async function previewOf({ isPooled = false, ...other }: Options = {}) {
  const { url: direct, superuserUrl } = await createManagedDatabase();
  const { logStore, checkpoints } = createPostgresStores({ url: direct, nodeId: N1, clusterId: CLUSTER });
  onTestFinished(() => logStore.close());
  await logStore.load();
  await logStore.persist(append(command(1), command(2)));
  const save = (index: number): Promise<void> =>
    checkpoints.save({ meta: meta(index), changes: [index === 1 ? [LEASE, VERSION] : []] });
  const [found] = await queryOnce(direct, `SELECT store_id, ${PLACE} AS place FROM ${STORE_ROW}`);
  const { owner } = logStore as PostgresLogStore;
  const judged = { owner, storeId: String(found?.['store_id']), place: String(found?.['place']), ...other };
  const pooler = isPooled ? await Pooler.pgbouncer(direct, { poolSize: 2 }) : null;
  onTestFinished(() => pooler?.[Symbol.asyncDispose]());
  const url = new URL(pooler?.url ?? direct);
  const proxy = await TcpProxy.into(url);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const preview = new PostgresPreview({ ...judged, url: url.href, nodeId: N1 });
  onTestFinished(() => preview.close());
  const open = vi.spyOn(StoreConnection, 'open').mockClear();
  /** The connections that the preview has opened. */
  const opened = (): Promise<StoreConnection[]> => Promise.all(open.mock.results.map(({ value }) => value));
  const leaveRoomFor = (count: number): Promise<unknown> =>
    queryOnce(superuserUrl, `ALTER ROLE ${url.username} CONNECTION LIMIT ${count}`);
  return { direct, superuserUrl, proxy, preview, owner, save, open, opened, leaveRoomFor };
}

describe('the reads of a preview', () => {
  it('give one checkpoint and the log after it, and fail once there is a later one', async () => {
    const { preview, save, owner } = await previewOf();
    expect([preview.takeLogRows(owner), await preview.readCurrentVersions(['locks/'])]).toEqual([[], []]);
    expect(indicesOf((await preview.read([2])).tail)).toEqual([1, 2]);
    expect(await preview.readCurrentVersions(['locks/'])).toEqual([]);
    expect([preview.takeLogRows(owner).length, preview.takeLogRows(owner)]).toEqual([1, []]);
    await save(1);
    expect(await failureOf(preview.readCurrentVersions(['locks/']))).toMatchObject({ code: 'unavailable' });
    const { rows, tail } = await preview.read([2]);
    expect([rows, indicesOf(tail), preview.takeLogRows('another process')]).toEqual([[LEASE], [2], []]);
    expect(await preview.readCurrentVersions(['locks/'])).toEqual([VERSION]);
    await save(2);
    expect(await failureOf(preview.readCurrentVersions(['locks/']))).toMatchObject({ code: 'unavailable' });
  });

  it('fail once another process has claimed the store', async () => {
    const { direct, preview, opened } = await previewOf();
    await preview.read([2]);
    const connections = await opened();
    await loadedStoreAt(direct);
    expect(await failureOf(preview.readCurrentVersions(['locks/']))).toMatchObject({ code: 'fenced' });
    expect(await failureOf(preview.read([2]))).toMatchObject({ code: 'fenced' });
    await expect.poll(() => connections.map(({ lostReason }) => lostReason !== null)).toEqual([true]);
  });

  it.for([false, true].map((isPooled) => ({ isPooled })))(
    'leave the last connections to the load, with isPooled $isPooled',
    { tags: ['pgbouncer'] },
    async (options) => {
      const { preview, open, opened, leaveRoomFor } = await previewOf(options);
      const search = async (): Promise<number> => {
        await preview.readCurrentVersions(['locks/']);
        await preview.confirmClaim();
        return open.mock.calls.length;
      };
      await leaveRoomFor(6);
      await preview.read([2]);
      expect(await search()).toBe(1);
      await leaveRoomFor(-1);
      await preview.read([2]);
      expect(await search()).toBe(2);
      // The second connection waits only once in a pooler's queue.
      expect(open.mock.lastCall?.[3]).toStrictEqual({ share: (await opened())[0]?.share });
    },
  );
});

describe('the connections of a preview', () => {
  it('leave no transaction open if they cannot be counted', { tags: ['pgbouncer'] }, async () => {
    const { superuserUrl, preview } = await previewOf({ isPooled: true });
    await preview.confirmClaim();
    await queryOnce(superuserUrl, 'REVOKE SELECT ON pg_roles FROM PUBLIC');
    expect((await preview.read([2])).tail).toHaveLength(2);
    await preview.confirmClaim();
  });

  it('have ended when it reports its end, and no later call succeeds', async () => {
    const { preview, opened } = await previewOf();
    await preview.read([2]);
    const { end } = preview;
    await preview.read([2]);
    const ends = (await opened()).map((connection) => vi.spyOn(connection, 'end'));
    const late = failureOf(preview.confirmClaim());
    preview.close();
    expect(preview.end).toBe(end);
    await end;
    expect([preview.end, ...ends.map(({ mock }) => mock.settledResults)]).toMatchObject([
      null,
      [{ type: 'fulfilled' }],
    ]);
    expect(await late).toMatchObject({ code: 'unavailable' });
  });

  it('are opened again after a failure', async () => {
    const { proxy, preview } = await previewOf();
    proxy.close();
    expect(await failureOf(preview.confirmClaim())).toMatchObject({ code: 'unavailable' });
    proxy.pass();
    await preview.confirmClaim();
    proxy.cut();
    expect(await failureOf(preview.confirmClaim())).toMatchObject({ code: 'unavailable' });
    await preview.confirmClaim();
  });
});

describe('confirmClaim of a preview', () => {
  it('fails once another process has claimed the store', async () => {
    const { direct, preview } = await previewOf();
    await preview.confirmClaim();
    await loadedStoreAt(direct);
    expect(await failureOf(preview.confirmClaim())).toMatchObject({ code: 'fenced' });
  });

  it.each([{ storeId: '00000000-0000-4000-8000-000000000000' }, { place: 'a copy' }])(
    'fails on another store than the one that was judged: %j',
    async (other) => {
      const { preview } = await previewOf(other);
      expect(await failureOf(preview.confirmClaim())).toMatchObject({ code: 'fenced' });
    },
  );

  it('begins after its caller, although an earlier response is still on its way', async () => {
    const { direct, proxy, preview } = await previewOf();
    await preview.confirmClaim();
    const held: (() => void)[] = [];
    proxy.delayReplies(() => new Promise((resolve) => held.push(resolve)));
    const earlier = Promise.allSettled([preview.confirmClaim()]);
    await expect.poll(() => held).not.toEqual([]);
    await loadedStoreAt(direct);
    const later = failureOf(preview.confirmClaim());
    proxy.delayReplies(async () => undefined);
    for (const release of held) release();
    expect([await earlier, await later]).toMatchObject([[{ status: 'fulfilled' }], { code: 'fenced' }]);
  });

  it('waits for a read in progress, whose snapshot it must not share', async () => {
    const { preview } = await previewOf();
    await preview.confirmClaim();
    const order: string[] = [];
    await Promise.all([
      preview.read([2]).then(() => order.push('read')),
      preview.confirmClaim().then(() => order.push('confirmed')),
    ]);
    expect(order).toEqual(['read', 'confirmed']);
  });
});
