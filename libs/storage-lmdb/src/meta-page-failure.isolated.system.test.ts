// @module-tag linux
import { closeSync, constants, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { expect, it } from 'vitest';
import { scratchDirectory } from '../../../test/support/scratch.js';
import { MAX_INLINE_CHANGES } from './file/gather-changes.js';
import { createLmdbStores, type LmdbStores } from './lmdb-stores.js';

/** LMDB writes meta pages through a descriptor of their own, which this replaces with a read-only one. */
function breakMetaWrites(path: string): void {
  const isForMeta = (descriptor: string): boolean => {
    try {
      const flags = /flags:\s+(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1] ?? '0';
      return readlinkSync(`/proc/self/fd/${descriptor}`) === path && (parseInt(flags, 8) & constants.O_DSYNC) !== 0;
    } catch {
      return false;
    }
  };
  const meta = Number(readdirSync('/proc/self/fd').find(isForMeta));
  closeSync(meta);
  const lower: number[] = [];
  for (let next = openSync(path, 'r'); next !== meta; next = openSync(path, 'r')) lower.push(next);
  for (const descriptor of lower) closeSync(descriptor);
}

const append = ({ logStore }: LmdbStores, index: number) =>
  logStore.persist({
    hardState: null,
    truncateFrom: null,
    entries: [{ type: 'noop', index: logIndex(index), term: term(1) }],
  });
const membership = { voters: [], votersOutgoing: [], learners: [] };
const save = ({ checkpoints }: LmdbStores, rowCount = 0) =>
  checkpoints.save({
    meta: { index: logIndex(1), term: term(1), membership },
    changes: [Array.from({ length: rowCount }, (_, at) => ({ key: Buffer.from(String(at)), value: Buffer.of(1) }))],
  });

it.each([
  {
    file: 'log.mdb',
    write: (stores: LmdbStores) => append(stores, 2),
    retry: (stores: LmdbStores) => stores.logStore.load(),
  },
  { file: 'state.mdb', write: save, retry: save },
  { file: 'state.mdb', write: (stores: LmdbStores) => save(stores, MAX_INLINE_CHANGES), retry: save },
])(
  'stops the node after a meta page of $file could not be written, and opens again (%#)',
  async ({ file, write, retry }) => {
    const directory = scratchDirectory();
    const options = { directory, nodeId: nodeId('n1'), clusterId: 'test' };
    const stores = createLmdbStores(options);
    await stores.logStore.load();
    await append(stores, 1);
    breakMetaWrites(join(directory, file));
    await expect(write(stores)).rejects.toMatchObject({ code: 'outcomeUnknown' });
    await expect(retry(stores)).rejects.toMatchObject({
      code: 'unsafe',
      message: expect.stringContaining('MDB_PANIC'),
    });
    await stores.logStore.close();

    const { logStore } = createLmdbStores(options);
    expect((await logStore.load()).entries).toHaveLength(1);
    await logStore.close();
  },
);
