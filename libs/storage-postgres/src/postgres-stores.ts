import type { CheckpointStore, IdentityStore, LogStore, StoreOrigin, StoreVerifier } from '@latchkey/replica';
import { KeptConnection } from './connection/kept-connection.js';
import { sessionName } from './connection/pooler/session-names.js';
import { durabilityWaivers } from './connection/statements/server-check.js';
import { slowSteps } from './connection/link/slow-steps.js';
import { postgresOrigin } from './copies/postgres-copy-watch.js';
import { PostgresCheckpointStore } from './postgres-checkpoint-store.js';
import { PostgresIdentityStore } from './postgres-identity-store.js';
import { PostgresLogStore, type PostgresLogStoreOptions } from './postgres-log-store.js';
import { PostgresVerifier } from './postgres-verifier.js';
import { HashingVerifier } from './scrub/hashing-verifier.js';
import { StoreUpkeep } from './upkeep/store-upkeep.js';

export type PostgresStores = {
  readonly logStore: LogStore & Pick<PostgresLogStore, 'claim'>;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
  readonly verifier: StoreVerifier;
  readonly origin: StoreOrigin;
  readonly durabilityWaivers: readonly string[];
  /** Describes space that the store cannot free. */
  readonly bloat: () => readonly string[];
  /** Describes what was slow lately on the way to the database. */
  readonly delays: () => readonly string[];
};

/** Log, checkpoints and identity of one node in one database, under one claim. Closing the log store closes all. */
export function createPostgresStores(options: PostgresLogStoreOptions): PostgresStores {
  const logStore = new PostgresLogStore(options);
  const checkpoints = new PostgresCheckpointStore(logStore);
  const { url, nodeId, claimedAs } = options;
  const kept = claimedAs === undefined ? undefined : new KeptConnection(url, sessionName(nodeId, 'verify'));
  const identity = new PostgresIdentityStore(logStore, checkpoints, kept);
  const verifier = kept === undefined ? new PostgresVerifier(logStore) : new HashingVerifier(logStore, kept);
  const upkeep = new StoreUpkeep(logStore, checkpoints);
  logStore.setCompanions(checkpoints, identity, verifier, upkeep);
  const bloat = (): readonly string[] => upkeep.problems();
  return {
    logStore,
    checkpoints,
    identity,
    verifier,
    origin: postgresOrigin(options, logStore.owner),
    bloat,
    delays: () => slowSteps(url),
    durabilityWaivers: durabilityWaivers(url),
  };
}
