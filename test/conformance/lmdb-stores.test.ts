import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  checkpointStoreChecks,
  damagedIdentityStoreChecks,
  identityStoreChecks,
  logStoreChecks,
  registerConformance,
} from '@latchkey/conformance';
import { nodeId } from '@latchkey/raft';
import { createLmdbStores } from '@latchkey/storage-lmdb';
import { describe, it } from 'vitest';

type Place = {
  readonly directory: string;
  readonly open: () => Promise<ReturnType<typeof createLmdbStores>>;
  readonly dispose: () => Promise<void>;
};

async function newPlace(): Promise<Place> {
  const directory = await mkdtemp(join(tmpdir(), 'latchkey-lmdb-'));
  return {
    directory,
    open: async () => createLmdbStores({ directory, nodeId: nodeId('n1'), clusterId: 'conformance' }),
    dispose: () => rm(directory, { recursive: true }),
  };
}

const runner = { describe, it };
registerConformance(runner, 'log store contract: LMDB', logStoreChecks, async () => {
  const place = await newPlace();
  return { ...place, open: async () => (await place.open()).logStore };
});
registerConformance(runner, 'checkpoint store contract: LMDB', checkpointStoreChecks, newPlace);
registerConformance(runner, 'identity store contract: LMDB', identityStoreChecks, newPlace);

/** Bytes of the log file, and what replaces them. */
const DAMAGES = {
  'an altered hard state': ['"currentTerm":1', '"currentTerm":2'],
  'a lost head': ['head', 'heap'],
  'a lost last entry': ['e\x40\x08\0\0\0\0\0\0', 'e\x40\x09\0\0\0\0\0\0'],
} as const;

for (const [what, [written, damaged]] of Object.entries(DAMAGES)) {
  registerConformance(runner, `identity store contract: LMDB, ${what}`, damagedIdentityStoreChecks, async () => {
    const place = await newPlace();
    const path = join(place.directory, 'log.mdb');
    const damage = async (): Promise<void> =>
      writeFile(path, (await readFile(path, 'latin1')).replaceAll(written, damaged), 'latin1');
    return { ...place, damage };
  });
}
