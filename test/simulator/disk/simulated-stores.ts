import { logIndex } from '@latchkey/raft';
import {
  LogStoreError,
  type Checkpoint,
  type CheckpointStore,
  type CheckpointView,
  type IdentityStore,
  type LogStore,
  type SnapshotStaging,
  type StateRowChange,
} from '@latchkey/replica';
import { Scheduler } from '@latchkey/scheduler';
import { MemoryCheckpointStore, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
import type { DiskAccess } from './disk-access.js';

export type SimulatedStores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
};

/**
 * The memory stores of one process, behind the disk's latency and faults. Their writes, except `save`, take effect
 * during the call. They are reported without an `await`, because a fault may replace the disk in the same event.
 */
export function simulatedStores(access: DiskAccess): SimulatedStores {
  const { memory } = access.disk.image;
  // Not the node's scheduler: a disk finishes a save even if the process is paused or has crashed.
  const scheduler = new Scheduler({ nowMs: () => 0, defer: (turn) => queueMicrotask(turn) });
  return {
    logStore: faultyLog(access, new MemoryLogStore(memory)),
    checkpoints: faultyCheckpoints(access, new MemoryCheckpointStore(memory, scheduler)),
    identity: faultyIdentity(access, new MemoryIdentityStore(memory)),
  };
}

function faultyLog(access: DiskAccess, store: MemoryLogStore): LogStore {
  const { image } = access.disk;
  // The response takes time too, during which another process can claim the disk.
  const confirmClaim = (): Promise<void> =>
    access.read(() => store.confirmClaim()).then(() => access.read(async () => undefined));
  return {
    // Every other process does without the optional method, as with an older plug-in. Standbys need Postgres, which has it.
    ...((image.identity.epoch % 2 === 0 || access.shared !== undefined) && { confirmClaim }),
    overlapsConfirmations: access.shared !== undefined,
    load: () =>
      access.read(async () => {
        // Like the durable stores, and unlike the memory store, it never goes back to a replaced process.
        if (access.isFenced) throw new LogStoreError('fenced', 'another process has claimed the disk');
        const state = await store.load();
        access.claim = { owner: image.memory.owner, historyCount: image.historyCount };
        if (access.shared?.isCorrupt() === true) throw new LogStoreError('corrupt', 'the log is damaged');
        if (image.damage?.type !== 'entry') return state;
        throw new LogStoreError('corrupt', `entry ${image.damage.index} is not what was written`);
      }),
    persist: (asked) => {
      const batch = { ...asked, entries: asked.entries.slice() };
      const byteCount = batch.entries.reduce((sum, entry) => sum + ('data' in entry ? entry.data.length : 0), 0);
      const write = (): Promise<void> => {
        const before = image.beforeWrite();
        const written = store.persist(batch);
        if (!access.isFenced) access.world.onWritten(image.afterWrite(before, batch));
        return written;
      };
      return access.write('persist', write, byteCount);
    },
    // The store inside stays open for the calls that are in flight.
    close: async () => access.close(),
  };
}

function faultyCheckpoints(access: DiskAccess, store: CheckpointStore): CheckpointStore {
  const { world } = access;
  const { image } = access.disk;
  return {
    save: (checkpoint) => save(access, store, checkpoint),
    readRows: (keys) =>
      access.read(async () => {
        for (const key of keys) image.assertReadable(key);
        return store.readRows(keys);
      }),
    openView: () => access.read(() => store.openView().then((view) => view && faultyView(access, view))),
    stageSnapshot: (snapshot) => access.read(async () => faultyStaging(access, await store.stageSnapshot(snapshot))),
    compactLog: (base) =>
      access.write('compact', () => {
        const before = image.beforeWrite();
        const written = store.compactLog(base);
        image.afterWrite(before, {});
        if (image.base.index !== before.baseBefore) world.onCheckpoint({ kind: 'compact', ...before });
        return written;
      }),
    installSnapshot: (installation) =>
      access.write('install', () => {
        const { snapshot } = installation.staging;
        const before = image.beforeWrite();
        const written = store.installSnapshot(installation);
        if (image.checkpoint !== snapshot) return written;
        if (image.damage?.type === 'row') image.damage = null;
        const truncateFrom = installation.keepsTail ? null : logIndex(snapshot.index + 1);
        world.onWritten(image.afterWrite(before, { truncateFrom, baseChain: world.committedChainAt(snapshot.index) }));
        world.onCheckpoint({ kind: 'install', ...before });
        return written;
      }),
  };
}

async function save(access: DiskAccess, store: CheckpointStore, { meta, changes }: Checkpoint): Promise<void> {
  const { image } = access.disk;
  const pages: StateRowChange[][] = [];
  for (const page of changes) {
    // Each page takes a round trip, as with a database.
    if (pages.length > 0) await access.read(async () => undefined);
    if (page.length > 0)
      pages.push(page.map(({ key, value }) => ({ key: key.slice(), value: value?.slice() ?? null })));
  }
  await access.write('save', async () => {
    const before = image.beforeWrite();
    await store.save({ meta, changes: pages });
    if (image.checkpoint !== meta) return;
    if (pages.some((page) => page.some(({ key }) => image.isRowDamaged(key)))) image.damage = null;
    access.world.onCheckpoint({ kind: 'save', ...before });
  });
}

function faultyView(access: DiskAccess, view: CheckpointView): CheckpointView {
  return {
    meta: view.meta,
    nextPage: (maxBytes) =>
      access.read(async () => {
        const page = await view.nextPage(maxBytes);
        for (const { key } of page ?? []) access.disk.image.assertReadable(key);
        return page;
      }),
    close: async () => undefined,
  };
}

/** Changes `staging` in place, because the store installs only the object that it returned. */
function faultyStaging(access: DiskAccess, staging: SnapshotStaging): SnapshotStaging {
  const append = staging.append.bind(staging);
  staging.append = (rows) => {
    const copies = rows.map(({ key, value }) => ({ key: key.slice(), value: value.slice() }));
    return access.read(async () => {
      if (access.isFull) throw new LogStoreError('unavailable', 'the rows cannot be staged now');
      await append(copies);
    });
  };
  return staging;
}

function faultyIdentity(access: DiskAccess, store: IdentityStore): IdentityStore {
  const { image } = access.disk;
  const write = (run: () => Promise<void>): Promise<void> => access.write('identity', run);
  return {
    identify: () => access.read(() => store.identify()),
    keepClaim: (epoch) => write(() => store.keepClaim(epoch)),
    rememberFounders: (founders) => write(() => store.rememberFounders(founders)),
    rememberJoined: (index) => write(() => store.rememberJoined(index)),
    rememberPeers: (records) => write(() => store.rememberPeers(records)),
    forgetPeers: (nodes) => write(() => store.forgetPeers(nodes)),
    markLost: (reason) => write(() => store.markLost(reason)),
    wantVoteBack: (node) => write(() => store.wantVoteBack(node)),
    startAnew: (history) =>
      write(() => {
        if (access.isFenced) return store.startAnew(history);
        access.world.onStoreReset();
        const written = store.startAnew(history);
        if (image.memory.isNew) image.afterReset();
        return written;
      }),
  };
}
