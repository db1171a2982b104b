// @module-tag postgres
import { Socket } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { createDatabase } from '../../../../test/support/postgres.js';
import { createPostgresLogStore } from '../postgres-log-store.js';

const noop = (index: number) => ({ type: 'noop', index: logIndex(index), term: term(1) }) as const;

afterEach(() => vi.restoreAllMocks());

describe('entries that follow the end of the log', () => {
  it('are on their way to the server when the call returns, however busy the caller is afterwards', async () => {
    const store = createPostgresLogStore({ url: await createDatabase(), nodeId: nodeId('n1'), clusterId: 'orders' });
    try {
      await store.load();
      const write = vi.spyOn(Socket.prototype, 'write');
      const written = store.persist({ hardState: null, truncateFrom: null, entries: [noop(1), noop(2)] });
      expect(write).toHaveBeenCalled();
      await written;
      expect((await store.load()).entries).toEqual([noop(1), noop(2)]);
    } finally {
      await store.close();
    }
  });
});
