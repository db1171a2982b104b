import {
  logIndex,
  term,
  type HardState,
  type LogEntry,
  type LogIndex,
  type LogPosition,
  type Membership,
  type NodeId,
  type SnapshotMeta,
  type Term,
} from '@latchkey/raft';
import {
  rememberedClaims,
  type LossReason,
  type PeerRecord,
  type PersistBatch,
  type RememberedClaim,
  type StateRow,
  type StateRowChange,
  type StoreId,
} from '@latchkey/replica';
import { CHAIN_START, chained, EntryChains } from './entry-chain.js';

/** Describes one write to the log and hard state. */
export type DiskWrite = {
  readonly before: HardState;
  readonly after: HardState;
  /** The index of the first truncated entry; null if none was truncated. */
  readonly removedFrom: LogIndex | null;
  /** The chain hashes of the truncated entries, starting at `removedFrom`. */
  readonly removedChains: readonly number[];
  readonly appended: readonly LogEntry[];
};

/** Describes one change of the checkpoint or the log's base. */
export type CheckpointWrite = {
  readonly kind: 'save' | 'compact' | 'install';
  readonly baseBefore: LogIndex;
  readonly checkpointBefore: LogIndex;
};

/** A snapshot to install. The disk takes ownership of `rows`. */
export type Installation = {
  readonly meta: SnapshotMeta;
  readonly rows: Map<string, StateRow>;
  /** The chain hash of the committed log at the snapshot's index; null if that index is not committed. */
  readonly chain: number | null;
  readonly hardState: HardState | null;
  readonly keepsTail: boolean;
};

/** Damage to a disk. Reading a damaged entry or row fails until it is deleted or overwritten. */
export type Damage =
  | { readonly type: 'entry'; readonly index: LogIndex }
  | { readonly type: 'row'; readonly key: string }
  /** The disk is readable but has lost data: it was replaced or rolled back. */
  | { readonly type: 'lost' };

/** The identity of the store on a disk; see `StoreIdentity`. */
export type ImageIdentity = {
  readonly storeId: StoreId;
  readonly epoch: number;
  readonly claims: readonly RememberedClaim[];
  readonly wantsVoteBack: boolean;
  readonly founders: readonly NodeId[] | null;
  readonly joinedIndex: LogIndex;
  readonly lost: LossReason | null;
  readonly peers: ReadonlyMap<NodeId, PeerRecord>;
};

/** What a disk held at one moment. */
export type DiskCopy = Pick<DiskImage, 'hardState' | 'base' | 'checkpoint' | 'identity'> & {
  readonly entries: readonly LogEntry[];
  readonly chains: readonly number[];
  readonly baseChain: number;
  readonly rows: ReadonlyMap<string, StateRow>;
};

/** The chain hash of an unknown base. Real hashes are never negative. */
const NO_CHAIN = -1;
const NOTHING_REMOVED: readonly number[] = [];
const EMPTY: LogPosition = { index: logIndex(0), term: term(0) };
export const EMPTY_IDENTITY: ImageIdentity = {
  storeId: '',
  epoch: 0,
  claims: [],
  wantsVoteBack: false,
  founders: null,
  joinedIndex: logIndex(0),
  lost: null,
  peers: new Map(),
};
const NEW: HardState = { currentTerm: term(0), votedFor: null };

/**
 * The durable state of one node, which survives a restart. Log entries are immutable and shared with other nodes, while
 * checkpoint rows are private copies.
 */
export class DiskImage {
  hardState = NEW;
  base = EMPTY;
  checkpoint: SnapshotMeta | null = null;
  damage: Damage | null = null;
  /** The contents before a data loss. Kept until the store is reset, because the cluster may still rely on them. */
  before: DiskImage | null = null;
  identity: ImageIdentity = EMPTY_IDENTITY;
  /** Incremented when the store is reset, replaced or rolled back. Invariants track votes per value of this counter. */
  historyCount = 0;
  private entries: LogEntry[] = [];
  private chains: number[] = [];
  private baseChain = CHAIN_START;
  /** Keyed by the row key as Latin-1 text, which sorts in byte order. */
  private rows = new Map<string, StateRow>();

  /** @param entryChains a cache shared by all disks of a simulation */
  constructor(private readonly entryChains = new EntryChains()) {}

  get lastIndex(): LogIndex {
    return logIndex(this.base.index + this.entries.length);
  }

  get checkpointIndex(): LogIndex {
    return this.checkpoint?.index ?? EMPTY.index;
  }

  get rowKeys(): readonly string[] {
    return [...this.rows.keys()];
  }

  /** Returns null for an index before the base or after the last entry. */
  termAt(index: number): Term | null {
    if (index === this.base.index) return this.base.term;
    return this.entryAt(index)?.term ?? null;
  }

  entryAt(index: number): LogEntry | null {
    return this.entries[index - this.base.index - 1] ?? null;
  }

  /** Returns the hash of the log up to and including `index` (see `chained`); null before the base or past the end. */
  chainAt(index: number): number | null {
    if (index === this.base.index) return this.baseChain;
    return this.chains[index - this.base.index - 1] ?? null;
  }

  copyOfEntries(): LogEntry[] {
    return this.entries.slice();
  }

  rowAt(name: string): StateRow | undefined {
    return this.rows.get(name);
  }

  /** In the order of their keys. */
  sortedRows(): [string, StateRow][] {
    return [...this.rows].sort(([one], [other]) => (one < other ? -1 : 1));
  }

  /** The membership entries of the log after `index`, committed or not. */
  membershipsAfter(index: number): Membership[] {
    const memberships: Membership[] = [];
    for (let place = Math.max(0, index - this.base.index); place < this.entries.length; place += 1) {
      const entry = this.entries[place];
      if (entry?.type === 'membership') memberships.push(entry.membership);
    }
    return memberships;
  }

  /** Records a new claim. `mark` distinguishes claims that get the same epoch after a rollback. */
  claim(mark: number): void {
    const { identity } = this;
    const epoch = identity.epoch + 1;
    this.identity = { ...identity, epoch, claims: rememberedClaims(identity.claims, { epoch, mark }) };
  }

  write(batch: PersistBatch): DiskWrite {
    const before = this.hardState;
    const removed = batch.truncateFrom === null ? null : this.removeFrom(batch.truncateFrom);
    if (batch.hardState !== null) this.hardState = batch.hardState;
    let chain = this.chains.at(-1) ?? this.baseChain;
    for (const entry of batch.entries) {
      chain = this.entryChains.of(chain, entry);
      this.chains.push(chain);
      this.entries.push(entry);
    }
    return { before, after: this.hardState, ...(removed ?? NOTHING), appended: batch.entries };
  }

  save(meta: SnapshotMeta, changes: readonly StateRowChange[]): CheckpointWrite {
    const before = this.checkpointState('save');
    for (const { key, value } of changes) {
      const place = rowKeyOf(key);
      if (this.damage?.type === 'row' && this.damage.key === place) this.damage = null;
      if (value === null) this.rows.delete(place);
      else this.rows.set(place, { key, value });
    }
    this.checkpoint = meta;
    return before;
  }

  /** Drops the log up to `base`; null when that is done already. */
  compact(base: LogPosition): CheckpointWrite | null {
    if (base.index <= this.base.index) return null;
    const before = this.checkpointState('compact');
    this.rebase(base, this.chainAt(base.index));
    return before;
  }

  install({ meta, rows, chain, hardState, keepsTail }: Installation): {
    write: DiskWrite;
    checkpoint: CheckpointWrite;
  } {
    const [before, checkpoint] = [this.hardState, this.checkpointState('install')];
    const removed = keepsTail ? null : this.removeFrom(logIndex(meta.index + 1));
    if (hardState !== null) this.hardState = hardState;
    this.rebase({ index: meta.index, term: meta.term }, chain);
    this.rows = rows;
    this.checkpoint = meta;
    if (this.damage?.type === 'row') this.damage = null;
    const write = { before, after: this.hardState, ...(removed ?? NOTHING), appended: [] };
    return { write, checkpoint };
  }

  /** Erases everything except the identity. */
  wipe(): void {
    this.hardState = NEW;
    this.base = EMPTY;
    this.baseChain = CHAIN_START;
    this.checkpoint = null;
    this.damage = null;
    this.before = null;
    this.entries = [];
    this.chains = [];
    this.rows = new Map();
  }

  /** Whether nothing was ever written. */
  get isNew(): boolean {
    return this.hardState.currentTerm === 0 && this.lastIndex === 0 && this.checkpoint === null;
  }

  copy(): DiskCopy {
    const { hardState, base, checkpoint, identity, entries, chains, baseChain, rows } = this;
    const lists = { entries: entries.slice(), chains: chains.slice(), rows: new Map(rows) };
    return { hardState, base, checkpoint, identity, baseChain, ...lists };
  }

  /** Applies `change`, which loses data that the cluster may rely on, and keeps the old contents in `before`. */
  lose(change: () => void): void {
    const before = new DiskImage(this.entryChains);
    before.rollBackTo(this.copy());
    change();
    this.before = before;
    this.damage = { type: 'lost' };
    this.historyCount += 1;
  }

  /** Restores the contents of a copy. */
  rollBackTo({ hardState, base, checkpoint, identity, entries, chains, baseChain, rows }: DiskCopy): void {
    Object.assign(this, { hardState, base, checkpoint, identity, baseChain, damage: null });
    this.entries = entries.slice();
    this.chains = chains.slice();
    this.rows = new Map(rows);
  }

  /** Returns the index of the first entry that was mutated in memory after it was written, or null. */
  firstChanged(): LogIndex | null {
    let chain = this.baseChain;
    for (const [place, entry] of this.entries.entries()) {
      chain = chained(chain, entry);
      if (chain !== this.chains[place]) return entry.index;
    }
    return null;
  }

  private removeFrom(index: LogIndex): Pick<DiskWrite, 'removedFrom' | 'removedChains'> | null {
    const kept = Math.min(this.entries.length, Math.max(0, index - this.base.index - 1));
    if (kept >= this.entries.length) return null;
    const removedChains = this.chains.slice(kept);
    this.entries.length = kept;
    this.chains.length = kept;
    this.forgetDamageThatIsGone();
    return { removedFrom: logIndex(this.base.index + kept + 1), removedChains };
  }

  private rebase(base: LogPosition, chain: number | null): void {
    const dropped = Math.max(0, base.index - this.base.index);
    this.entries = this.entries.slice(dropped);
    this.chains = this.chains.slice(dropped);
    this.base = base;
    this.baseChain = chain ?? NO_CHAIN;
    this.forgetDamageThatIsGone();
  }

  private checkpointState(kind: CheckpointWrite['kind']): CheckpointWrite {
    return { kind, baseBefore: this.base.index, checkpointBefore: this.checkpointIndex };
  }

  private forgetDamageThatIsGone(): void {
    const { damage } = this;
    if (damage?.type === 'entry' && (damage.index <= this.base.index || damage.index > this.lastIndex)) {
      this.damage = null;
    }
  }
}

const NOTHING = { removedFrom: null, removedChains: NOTHING_REMOVED };

export function rowKeyOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}
