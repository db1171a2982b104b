import type { LogEntry } from '@latchkey/raft';
import { commandOfEnvelope, type CheckpointStore, type LogStore, type SnapshotStaging } from '@latchkey/replica';
import { BASE_CLUSTER_VERSION, CURRENT_BEHAVIOUR, versionOfBatch, versionOfRows } from '@latchkey/state-machine';
import type { Stores } from '../../ports/stores.js';

type Staged = { readonly staging: SnapshotStaging; version: number };

/**
 * Wraps stores so that they are marked with a cluster version before the first entry or snapshot that needs it is written.
 * An older build then refuses the store; it would otherwise skip those entries and lose acknowledged writes.
 * @param onVersion told of the versions found in the log and in snapshots, committed or not
 */
export function fenceStores(stores: Stores, onVersion: (version: number) => void = () => undefined): Stores {
  const { logStore } = stores;
  let marked: number = BASE_CLUSTER_VERSION;
  const mark = async (version: number): Promise<void> => {
    if (version <= marked) return;
    onVersion(version);
    await logStore.requireClusterVersion?.(version);
    marked = version;
  };
  const fencedLog: LogStore = {
    load: async () => {
      // The database may have been replaced since the last load.
      marked = BASE_CLUSTER_VERSION;
      const durable = await logStore.load();
      const version = versionOfEntries(durable.entries);
      if (version > 0) onVersion(version);
      return durable;
    },
    persist: (batch) => {
      const version = marked >= CURRENT_BEHAVIOUR ? marked : versionOfEntries(batch.entries);
      return version > marked ? mark(version).then(() => logStore.persist(batch)) : logStore.persist(batch);
    },
    ...(logStore.confirmClaim && { confirmClaim: logStore.confirmClaim.bind(logStore) }),
    overlapsConfirmations: logStore.overlapsConfirmations === true,
    close: () => logStore.close(),
  };
  const { identity, verifier } = stores;
  return { identity, verifier, logStore: fencedLog, checkpoints: fenceSnapshots(stores.checkpoints, mark) };
}

/** 0 if none is a command. */
function versionOfEntries(entries: readonly LogEntry[]): number {
  let version = 0;
  for (const entry of entries) {
    if (entry.type === 'command') version = Math.max(version, versionOfBatch(commandOfEnvelope(entry.data)));
  }
  return version;
}

function fenceSnapshots(store: CheckpointStore, mark: (version: number) => Promise<void>): CheckpointStore {
  const stagings = new WeakMap<SnapshotStaging, Staged>();
  return {
    save: (checkpoint) => store.save(checkpoint),
    readRows: (keys) => store.readRows(keys),
    openView: () => store.openView(),
    compactLog: (base, signal) => store.compactLog(base, signal),
    stageSnapshot: async (snapshot) => {
      const staged: Staged = { staging: await store.stageSnapshot(snapshot), version: BASE_CLUSTER_VERSION };
      const observed: SnapshotStaging = {
        snapshot,
        append: (rows) => {
          staged.version = Math.max(staged.version, versionOfRows(rows));
          return staged.staging.append(rows);
        },
        discard: () => staged.staging.discard(),
      };
      stagings.set(observed, staged);
      return observed;
    },
    installSnapshot: async (installation) => {
      const staged = stagings.get(installation.staging);
      if (staged === undefined) return store.installSnapshot(installation);
      await mark(staged.version);
      return store.installSnapshot({ ...installation, staging: staged.staging });
    },
  };
}
