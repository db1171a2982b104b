// @module-tag postgres
import { term } from '@latchkey/raft';
import { describe, expect, it, onTestFinished } from 'vitest';
import { copyOf } from '../../../../test/support/copy-database.js';
import { createDatabase } from '../../../../test/support/postgres.js';
import { createPostgresStores, type PostgresStores } from '../postgres-stores.js';
import { append, CLUSTER, command, failureOf, loadedStoreAt, meta, N1, row } from '../test-support/log-stores.js';

async function started(url: string): Promise<PostgresStores> {
  const stores = createPostgresStores({ url, nodeId: N1, clusterId: CLUSTER });
  onTestFinished(() => stores.logStore.close());
  await stores.logStore.load();
  return stores;
}

const WRITES: Record<string, (stores: PostgresStores) => Promise<unknown>> = {
  '2 entries': ({ logStore }) => logStore.persist(append(command(2))),
  'term 2': ({ logStore }) => logStore.persist({ ...append(), hardState: { currentTerm: term(2), votedFor: N1 } }),
  'checkpoint 1': ({ checkpoints }) => checkpoints.save({ meta: meta(1), changes: [[row('key', 1)]] }),
};

describe('a database that is replaced by a copy under a running process, FAILURE-MODES 32', () => {
  async function copied() {
    const url = await createDatabase();
    const stores = await started(url);
    await stores.logStore.persist({ ...append(command(1)), hardState: { currentTerm: term(1), votedFor: N1 } });
    const putBack = await copyOf(url);
    await stores.logStore.load();
    return { stores, putBack };
  }

  it.each(Object.entries(WRITES))('is a rollback if it had %s', async (had, write) => {
    const { stores, putBack } = await copied();
    await write(stores);
    await putBack();
    expect(await failureOf(stores.logStore.load())).toMatchObject({
      code: 'corrupt',
      isRollback: true,
      message: expect.stringContaining(`it had ${had}`),
    });
  });

  it('is a rollback, not a takeover, if it predates the process', async () => {
    const url = await createDatabase();
    await (await loadedStoreAt(url)).close();
    const putBack = await copyOf(url);
    const { logStore } = await started(url);
    await logStore.persist(append(command(1)));
    await putBack();
    expect(await failureOf(logStore.load())).toMatchObject({ code: 'corrupt', isRollback: true });
  });

  it('is loaded if it lacks no write', async () => {
    const { stores, putBack } = await copied();
    await putBack();
    expect((await stores.logStore.load()).entries).toHaveLength(1);
  });
});
