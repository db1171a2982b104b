// @module-tag postgres
// @module-tag pgbouncer
import type { CopyWatch } from '@latchkey/replica';
import { expect, it, onTestFinished } from 'vitest';
import { createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { Pooler } from '../../../../test/support/poolers.js';
import { queryOnce } from '../../../../test/support/postgres.js';
import { StoreConnection } from '../connection/store-connection.js';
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
