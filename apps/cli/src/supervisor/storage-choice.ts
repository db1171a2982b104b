import { existsSync } from 'node:fs';
import { failure } from '../cli-error.js';
import { DURABLE_STORAGE_KINDS, type StorageKind } from '../cluster/cluster-description.js';
import { accountFor } from '../postgres/postgres-account.js';
import { hasPostgresPrograms } from '../postgres/postgres-binaries.js';
import { NODE_IDS } from './cluster-plan.js';
import { storeDirectory, type DataDirectory } from './data-directory.js';

/**
 * Chooses the storage of a local cluster: the kind that the directory holds, else the requested one, else Postgres if it is
 * installed, else the embedded store. `memory` leaves stored data alone, so it is always allowed.
 * @param note receives one line when Postgres is missing
 * @throws CliError if the directory holds another kind than the requested one
 */
export async function chooseStorage(
  data: DataDirectory,
  requested: StorageKind | null,
  note: (line: string) => void,
): Promise<StorageKind> {
  if (requested === 'memory') return requested;
  const stored = DURABLE_STORAGE_KINDS.find((kind) =>
    NODE_IDS.some((id) => existsSync(storeDirectory(data, id, kind))),
  );
  if (stored !== undefined && requested !== null && stored !== requested) {
    throw failure(
      `${data.root} holds a cluster on ${stored} storage, not ${requested}: leave --storage out, or migrate with ` +
        `"latchkey backup" and "latchkey restore --storage ${requested} --data-dir <new directory>"`,
    );
  }
  const chosen = stored ?? requested;
  if (chosen !== null) return chosen;
  // Root cannot run Postgres without an unprivileged account to run it as.
  if (await accountFor(storeDirectory(data, 'n1', 'postgres')).then(hasPostgresPrograms, () => false))
    return 'postgres';
  note('Postgres was not found on this machine; using the embedded store, which is durable too');
  return 'embedded';
}
