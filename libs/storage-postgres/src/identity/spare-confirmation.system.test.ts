// @module-tag postgres
// @module-tag pgbouncer
import { randomUUID } from 'node:crypto';
import type { CopyWatch } from '@latchkey/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { Pooler } from '../../../../test/support/poolers.js';
import { queryOnce } from '../../../../test/support/postgres.js';
import { slowSteps } from '../connection/link/slow-steps.js';
import { StoreConnection } from '../connection/store-connection.js';
import { IDENTITY_TABLE } from '../schema-names.js';
import { loadedStoreAt } from '../test-support/log-stores.js';
import { commitsAsOwner } from './spare-confirmation.js';

it('loses its pooled session if it stalls', async () => {
  const settings = ['query_wait_timeout = 40'];
  await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { poolSize: 1, settings });
  const { url } = pooler;
  const log = await StoreConnection.open(url, 'latchkey n1');
  onTestFinished(() => log.end());
  let served: unknown;
  // Stalls in the transaction until another client has had the only session.
  const copies: Partial<CopyWatch> = { assertSameTables: async () => void (served = await queryOnce(url, 'SELECT')) };
  const store = { url, nodeId: 'n1', copies: copies as CopyWatch };
  await commitsAsOwner(store, 'owner', log.share, new AbortController().signal);
  expect(served).toHaveLength(1);
});

describe.each(['direct', 'pooled'])('a %s check', (kind) => {
  it('says whether the process has the claim, but only of the original database', async () => {
    const direct = (await createManagedDatabase()).url;
    const { owner } = await loadedStoreAt(direct);
    await using pooler = kind === 'pooled' ? await Pooler.pgbouncer(direct, { poolSize: 2 }) : null;
    const url = pooler?.url ?? direct;
    const log = await StoreConnection.open(url, 'latchkey n1');
    onTestFinished(() => log.end());
    const open = vi.spyOn(StoreConnection, 'open').mockClear();
    const end = vi.spyOn(StoreConnection.prototype, 'end').mockClear();
    const aborts = new AbortController();
    const check = (id: string, look?: () => Promise<boolean>): Promise<boolean | null> => {
      const assertSameTables = async (): Promise<void> => expect(await look?.()).toBe(true);
      // Each kind of link has its own way to look for a copy.
      const copies: Partial<CopyWatch> | undefined =
        look && (kind === 'pooled' ? { assertSameTables } : { isOriginal: look });
      return commitsAsOwner(
        { url, nodeId: 'n1', ...(copies && { copies: copies as CopyWatch }) },
        id,
        log.share,
        aborts.signal,
      );
    };
    const version = (): Promise<unknown> => queryOnce(direct, `SELECT xmin FROM ${IDENTITY_TABLE}`);
    const before = await version();
    expect([await check(randomUUID()), await check(owner, async () => false), await version()]).toEqual([
      false,
      null,
      before,
    ]);
    expect([await check(owner), await check(owner, async () => true)]).toEqual([true, true]);
    expect(await version()).not.toEqual(before);
    // A pooled session finishes its transaction.
    const aborting = async (): Promise<boolean> => {
      aborts.abort();
      return true;
    };
    expect(await check(owner, aborting)).toBe(kind === 'pooled' ? true : null);
    // A slow login is not the pooler's queue.
    open.mockImplementationOnce(async (...request) => {
      const connection = await StoreConnection.open(...request);
      connection.link.loginMs = 1e6;
      return connection;
    });
    await commitsAsOwner({ url, nodeId: 'n1' }, owner, log.share, new AbortController().signal);
    expect(slowSteps(url).join()).not.toMatch(/\d{4}/);
    open.mockRejectedValueOnce(new Error('too many connections'));
    expect([await check(owner), end.mock.calls.length]).toEqual([null, 6]);
  });
});
