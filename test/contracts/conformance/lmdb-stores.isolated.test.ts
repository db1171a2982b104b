import { execFileSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  checkpointStoreChecks,
  damagedIdentityStoreChecks,
  identityStoreChecks,
  interruptedCheckpointChecks,
  interruptedPersistChecks,
  logStoreChecks,
  registerConformance,
} from '@latchkey/conformance';
import { nodeId } from '@latchkey/raft';
import { createLmdbStores } from '@latchkey/storage-lmdb';
import { describe, it, vi } from 'vitest';

type Stores = ReturnType<typeof createLmdbStores>;
type Place = {
  readonly directory: string;
  readonly open: () => Promise<Stores>;
  readonly dispose: () => Promise<void>;
};

/** As in a cluster of version 6, whose log is in segments. */
function upgraded(stores: Stores): Stores {
  const { logStore } = stores;
  const load = logStore.load.bind(logStore);
  logStore.load = async () => {
    const durable = await load();
    await logStore.requireClusterVersion?.(6);
    return durable;
  };
  return stores;
}

async function placeFor(format: number): Promise<Place> {
  const directory = await mkdtemp(join(tmpdir(), 'latchkey-lmdb-'));
  return {
    directory,
    open: async () => {
      const stores = createLmdbStores({ directory, nodeId: nodeId('n1'), clusterId: 'conformance' });
      return format === 1 ? stores : upgraded(stores);
    },
    dispose: () => rm(directory, { recursive: true }),
  };
}

const runner = { describe, it };
describe.each([1, 2])('format %d', (format) => {
  const newPlace = () => placeFor(format);
  registerConformance(runner, 'log store contract: LMDB', logStoreChecks, async () => {
    const place = await newPlace();
    return { ...place, open: async () => (await place.open()).logStore };
  });
  registerConformance(runner, 'checkpoint store contract: LMDB', checkpointStoreChecks, newPlace);
  registerConformance(runner, 'identity store contract: LMDB', identityStoreChecks, newPlace);
});

/** Bytes of the log file, and what replaces them. */
const DAMAGES = {
  'an altered hard state': ['"currentTerm":1', '"currentTerm":2'],
  'a lost head': ['head', 'heap'],
  'a lost last entry': ['e\x40\x08\0\0\0\0\0\0', 'e\x40\x09\0\0\0\0\0\0'],
} as const;

for (const [what, [written, damaged]] of Object.entries(DAMAGES)) {
  registerConformance(runner, `identity store contract: LMDB, ${what}`, damagedIdentityStoreChecks, async () => {
    const place = await placeFor(1);
    const path = join(place.directory, 'log.mdb');
    const damage = async (): Promise<void> =>
      writeFile(path, (await readFile(path, 'latin1')).replaceAll(written, damaged), 'latin1');
    return { ...place, damage };
  });
}

registerConformance(runner, 'identity store contract: LMDB, lost segments', damagedIdentityStoreChecks, async () => {
  const place = await placeFor(2);
  const damage = async (): Promise<void> => {
    for (const name of await readdir(place.directory))
      if (name.endsWith('.segment')) await rm(join(place.directory, name));
  };
  return { ...place, damage };
});

/** Makes the operating system refuse this process's file writes during `call`, as a full disk does. */
async function withFailingWrites(call: () => Promise<void>): Promise<void> {
  execFileSync('prlimit', [`--pid=${process.pid}`, '--fsize=0:']);
  try {
    await call();
  } finally {
    execFileSync('prlimit', [`--pid=${process.pid}`, '--fsize=unlimited:']);
  }
}

describe.each([1, 2])('format %d with failing writes', { tags: ['prlimit'] }, (format) => {
  const newPlace = () => placeFor(format);
  registerConformance(runner, 'log store contract', interruptedPersistChecks, async () => {
    const place = await newPlace();
    return {
      ...place,
      open: async () => (await place.open()).logStore,
      interruptNextPersist: async (store) => {
        vi.spyOn(store, 'persist').mockImplementationOnce((batch) => withFailingWrites(() => store.persist(batch)));
      },
    };
  });
  registerConformance(runner, 'checkpoint store contract', interruptedCheckpointChecks, async () => ({
    ...(await newPlace()),
    interruptNext: async (method, { checkpoints }) => {
      if (method === 'save') {
        vi.spyOn(checkpoints, method).mockImplementationOnce((checkpoint) =>
          withFailingWrites(() => checkpoints.save(checkpoint)),
        );
      } else {
        vi.spyOn(checkpoints, 'installSnapshot').mockImplementationOnce((staged) =>
          withFailingWrites(() => checkpoints.installSnapshot(staged)),
        );
      }
    },
  }));
});
