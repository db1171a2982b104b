// @module-tag postgres
import { describe, expect, it, onTestFinished } from 'vitest';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { PLACE } from '../copies/fingerprint.js';
import { STORE_ROW } from '../schema-names.js';
import { failureOf, loadedStoreAt, N1 } from '../test-support/log-stores.js';
import { PostgresPreview } from './postgres-preview.js';

async function previewOf(other: { readonly storeId?: string; readonly place?: string } = {}) {
  const direct = await createDatabase();
  const { owner } = await loadedStoreAt(direct);
  const [found] = await queryOnce(direct, `SELECT store_id, ${PLACE} AS place FROM ${STORE_ROW}`);
  const judged = { owner, storeId: String(found?.['store_id']), place: String(found?.['place']), ...other };
  const url = new URL(direct);
  const proxy = await TcpProxy.into(url);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const preview = new PostgresPreview({ ...judged, url: url.href, nodeId: N1 });
  onTestFinished(() => preview.close());
  return { direct, proxy, preview };
}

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
});
