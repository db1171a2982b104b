// A storage plug-in. It is durable, but rewrites its whole file at every change, so it suits only a small state.
import { join } from 'node:path';
import {
  InvariantViolation,
  type CheckpointStore,
  type CheckpointView,
  type IdentityStore,
  type LogStore,
  type NodeId,
  type PeerRecord,
  type SnapshotStaging,
  type StorageContext,
  type Stores,
} from 'latchkey/replica';
import { emptyHistory, StateFile, withClaim, type Rows, type State } from './state-file.js';

export function createStores({
  clusterId,
  nodeId,
  options,
}: Pick<StorageContext, 'clusterId' | 'nodeId' | 'options'>): Stores {
  const { directory } = options;
  if (typeof directory !== 'string') throw new Error('the option "directory" must be a path');
  const file = new StateFile(join(directory, `${clusterId}-${nodeId}.state`));
  return {
    logStore: logStore(file),
    checkpoints: checkpointStore(file),
    identity: identityStore(file),
    verifier: null,
  };
}

function logStore(file: StateFile): LogStore {
  return {
    async load() {
      const { hardState, base, entries, checkpoint } = file.claim();
      return { hardState, base, entries, checkpoint };
    },
    persist: (batch) =>
      file.update(({ base, entries: stored, hardState }) => {
        const end = batch.truncateFrom ?? Infinity;
        const entries = [...stored.filter(({ index }) => index < end), ...batch.entries];
        check(end > base.index, 'compacted entries cannot be truncated');
        check(
          entries.every(({ index }, position) => index === base.index + 1 + position),
          'entries must be consecutive',
        );
        return { entries, hardState: batch.hardState ?? hardState };
      }),
    close: async () => undefined,
  };
}

function checkpointStore(file: StateFile): CheckpointStore {
  const staged = new Map<SnapshotStaging, Rows>();
  return {
    save: ({ meta, changes }) =>
      file.update(({ base, entries, checkpoint, rows }) => {
        check(meta.index >= (checkpoint?.index ?? 1), 'the checkpoint is older than the stored one');
        check(meta.index <= base.index + entries.length, 'the checkpoint is beyond the log');
        for (const { key, value } of [...changes].flat()) {
          if (value === null) rows.delete(hex(key));
          else rows.set(hex(key), value);
        }
        return { checkpoint: meta, rows };
      }),
    async readRows(keys) {
      const { rows } = file.read();
      return keys.map((key) => rows.get(hex(key)) ?? null);
    },
    openView: async () => viewOf(file.read()),
    compactLog: (base) =>
      file.update((state) => {
        check(base.index <= (state.checkpoint?.index ?? 0), 'the log cannot be compacted beyond the checkpoint');
        return base.index <= state.base.index
          ? {}
          : { base, entries: state.entries.filter(({ index }) => index > base.index) };
      }),
    async stageSnapshot(snapshot) {
      file.read(); // Throws if this process is fenced.
      const staging: SnapshotStaging = {
        snapshot,
        async append(rows) {
          for (const { key, value } of rows) staged.get(staging)?.set(hex(key), new Uint8Array(value));
        },
        discard: async () => void staged.delete(staging),
      };
      staged.clear();
      staged.set(staging, new Map());
      return staging;
    },
    installSnapshot: ({ staging, hardState, keepsTail }) =>
      file.update((state) => {
        const rows = staged.get(staging);
        check(staged.delete(staging), 'the snapshot is not staged');
        const { index, term } = staging.snapshot;
        const entries = keepsTail ? state.entries.filter((entry) => entry.index > index) : [];
        return {
          rows,
          entries,
          checkpoint: staging.snapshot,
          base: { index, term },
          hardState: hardState ?? state.hardState,
        };
      }),
  };
}

function viewOf({ checkpoint, rows }: State): CheckpointView | null {
  if (checkpoint === null) return null;
  const unread = [...rows]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value }));
  return {
    meta: checkpoint,
    async nextPage(maxBytes) {
      if (unread.length === 0) return null;
      let bytes = 0;
      const last = unread.findIndex(({ key, value }) => (bytes += key.length + value.length) >= maxBytes);
      return unread.splice(0, last === -1 ? unread.length : last + 1);
    },
    close: async () => undefined,
  };
}

function identityStore(file: StateFile): IdentityStore {
  return {
    async identify() {
      const { hardState, entries, checkpoint, claims, base: _base, rows: _rows, ...identity } = file.read();
      const isNew =
        hardState.currentTerm === 0 && hardState.votedFor === null && entries.length === 0 && checkpoint === null;
      return { ...identity, isNew, claims: claims.map(({ epoch, mark }) => ({ epoch, mark })) };
    },
    keepClaim: (epoch) =>
      file.update(({ claims }) => ({
        claims: claims.map((claim) => (claim.epoch === epoch ? { ...claim, isKept: true } : claim)),
      })),
    rememberFounders: (founders) => file.update(() => ({ founders })),
    rememberJoined: (index) => file.update(({ joinedIndex }) => (index > joinedIndex ? { joinedIndex: index } : {})),
    rememberPeers: (records) =>
      file.update(({ peers }) => ({
        peers: [...new Map([...peers, ...records].map((peer) => [peer.node, peer])).values()],
      })),
    forgetPeers: (nodes) => file.update(({ peers }) => ({ peers: without(peers, nodes) })),
    markLost: (reason) => file.update(({ lost }) => ({ lost: lost ?? reason })),
    wantVoteBack: (node) => file.update(({ peers }) => ({ wantsVoteBack: true, peers: without(peers, [node]) })),
    startAnew: (history) =>
      file.update(({ epoch }) => ({
        ...emptyHistory(),
        ...history,
        founders: [],
        lost: null,
        claims: withClaim([], epoch),
      })),
  };
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new InvariantViolation(message);
}

const without = (peers: readonly PeerRecord[], nodes: readonly NodeId[]): PeerRecord[] =>
  peers.filter(({ node }) => !nodes.includes(node));
const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');
