// @module-tag postgres
import { nodeId } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { createManagedDatabase } from '../../../test/support/managed-postgres.js';
import { queryOnce } from '../../../test/support/postgres.js';
import { createPostgresStores } from './postgres-stores.js';

it('needs no right but its schema', async () => {
  const { url } = await createManagedDatabase();
  const { logStore } = createPostgresStores({ url, nodeId: nodeId('n1'), clusterId: 'shop' });
  expect((await logStore.load()).entries).toEqual([]);
  await logStore.close();
  await expect(queryOnce(url, 'CREATE SCHEMA other')).rejects.toThrow('permission denied');
});
