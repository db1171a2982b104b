// @module-tag linux
import { copyFileSync, cpSync, existsSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { scratchDirectory } from '../../../test/support/scratch.js';
import { createLmdbStores, type LmdbStores } from './lmdb-stores.js';

const ROLLBACK = { code: 'corrupt', isRollback: true };
const NOTHING = { hardState: null, truncateFrom: null, entries: [] };
const membership = { voters: [], votersOutgoing: [], learners: [] };

async function write({ logStore, checkpoints }: LmdbStores, index: number): Promise<void> {
  const position = { index: logIndex(index), term: term(1) };
  await logStore.persist({ ...NOTHING, entries: [{ type: 'noop', ...position }] });
  await checkpoints.save({ meta: { ...position, membership }, changes: [] });
}

/** A store with two entries, and a copy of it with one. */
async function storeAndOlderCopy() {
  const parent = scratchDirectory();
  const [directory, copy] = [join(parent, 'data'), join(parent, 'copy')];
  const open = () => createLmdbStores({ directory, nodeId: nodeId('n1'), clusterId: 'test' });
  const stores = open();
  await stores.logStore.load();
  await write(stores, 1);
  cpSync(directory, copy, { recursive: true });
  await write(stores, 2);
  return { directory, copy, stores, open };
}

const overwrite = (file: string) => (copy: string, directory: string) =>
  copyFileSync(join(copy, file), join(directory, file));

it.each([
  [
    'the directory is swapped',
    (copy: string, directory: string) => {
      renameSync(directory, `${directory}-moved`);
      renameSync(copy, directory);
    },
  ],
  ['log.mdb is overwritten', overwrite('log.mdb')],
  ['state.mdb is overwritten', overwrite('state.mdb')],
])('reports a rollback, and marks the store that the next process opens, when %s', async (_how, replace) => {
  const { directory, copy, stores, open } = await storeAndOlderCopy();
  replace(copy, directory);
  await expect(stores.logStore.persist(NOTHING)).rejects.toMatchObject(ROLLBACK);
  await expect(stores.logStore.load()).rejects.toMatchObject(ROLLBACK);
  await stores.identity.markLost('corrupt');
  await stores.logStore.close();

  const next = open();
  await next.logStore.load().catch(() => undefined);
  expect((await next.identity.identify()).lost).toBe('corrupt');
  await next.logStore.close();
});

it('acknowledges nothing once its directory is deleted, and does not create it again', async () => {
  const { directory, stores } = await storeAndOlderCopy();
  rmSync(directory, { recursive: true });
  await expect(write(stores, 3)).rejects.toMatchObject(ROLLBACK);
  await stores.identity.markLost('corrupt');
  await stores.logStore.close();
  expect(existsSync(directory)).toBe(false);
});

it('reports a file that was emptied, which it must not read', async () => {
  const { directory, stores } = await storeAndOlderCopy();
  truncateSync(join(directory, 'log.mdb'));
  await expect(write(stores, 3)).rejects.toMatchObject(ROLLBACK);
  await expect(stores.identity.markLost('corrupt')).rejects.toThrow('truncated');
  await stores.logStore.close();
});
