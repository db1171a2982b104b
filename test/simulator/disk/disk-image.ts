import {
  logIndex,
  type HardState,
  type LogEntry,
  type LogIndex,
  type LogPosition,
  type Membership,
  type SnapshotMeta,
  type Term,
} from '@latchkey/raft';
import { LogStoreError, type PersistBatch, type StoreId } from '@latchkey/replica';
import { MemoryDisk } from '@latchkey/storage-memory';
import type { Random } from '../world/random.js';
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

type BeforeWrite = Omit<CheckpointWrite, 'kind'> & { readonly hardStateBefore: HardState };

/** What a write was asked to do to the log. */
type LogChange = Partial<PersistBatch> & {
  /** For a snapshot: the chain hash of the committed log at its index; null if that index is not committed. */
  readonly baseChain?: number | null;
};

/** Damage to a disk. Reading a damaged entry or row fails until it is deleted or overwritten. */
export type Damage =
  | { readonly type: 'entry'; readonly index: LogIndex }
  | { readonly type: 'row'; readonly key: string }
  /** The disk is readable but has lost data: it was replaced or rolled back. */
  | { readonly type: 'lost' };

/** The chain hash of an unknown base. Real hashes are never negative. */
const NO_CHAIN = -1;

/** The memory disk of one node, with what faults and invariants need to know about it. */
export class DiskImage {
  damage: Damage | null = null;
  /** The contents before a data loss. Kept until the store is reset, because the cluster may still rely on them. */
  before: DiskImage | null = null;
  /** Incremented when the store is reset, replaced or rolled back. Invariants track votes per value of this counter. */
  historyCount = 0;
  /** For each log entry, the object that the node passed in, which other nodes share, and its chain hash. */
  private links: { readonly entry: LogEntry; readonly chain: number }[] = [];
  private baseChain = CHAIN_START;

  /** @param entryChains a cache shared by all disks of a simulation */
  constructor(
    private readonly entryChains = new EntryChains(),
    readonly memory: MemoryDisk = new MemoryDisk(),
  ) {}

  get hardState(): HardState {
    return this.memory.hardState;
  }

  get base(): LogPosition {
    return this.memory.base;
  }

  get checkpoint(): SnapshotMeta | null {
    return this.memory.checkpoint?.meta ?? null;
  }

  get identity(): MemoryDisk['identity'] {
    return this.memory.identity;
  }

  get lastIndex(): LogIndex {
    return logIndex(this.base.index + this.memory.entries.length);
  }

  get checkpointIndex(): LogIndex {
    return this.checkpoint?.index ?? logIndex(0);
  }

  /** Returns null for an index before the base or after the last entry. */
  termAt(index: number): Term | null {
    if (index === this.base.index) return this.base.term;
    return this.entryAt(index)?.term ?? null;
  }

  entryAt(index: number): LogEntry | null {
    return this.memory.entries[index - this.base.index - 1] ?? null;
  }

  /** Returns the hash of the log up to and including `index` (see `chained`); null before the base or past the end. */
  chainAt(index: number): number | null {
    if (index === this.base.index) return this.baseChain;
    return this.links[index - this.base.index - 1]?.chain ?? null;
  }

  /** The membership entries of the log after `index`, committed or not. */
  membershipsAfter(index: number): Membership[] {
    const memberships: Membership[] = [];
    for (let place = Math.max(0, index - this.base.index); place < this.memory.entries.length; place += 1) {
      const entry = this.memory.entries[place];
      if (entry?.type === 'membership') memberships.push(entry.membership);
    }
    return memberships;
  }

  beforeWrite(): BeforeWrite {
    return { hardStateBefore: this.hardState, baseBefore: this.base.index, checkpointBefore: this.checkpointIndex };
  }

  /** Brings the chain hashes and the damage up to date with the memory disk, and describes the write. */
  afterWrite({ hardStateBefore, baseBefore }: BeforeWrite, { truncateFrom, entries, baseChain }: LogChange): DiskWrite {
    const { links, damage, base } = this;
    const keptCount = Math.max(0, (truncateFrom ?? Infinity) - baseBefore - 1);
    const removedChains = links.splice(keptCount).map(({ chain }) => chain);
    const removedFrom = removedChains.length === 0 ? null : logIndex(baseBefore + keptCount + 1);
    this.baseChain = links.splice(0, base.index - baseBefore).at(-1)?.chain ?? this.baseChain;
    if (baseChain !== undefined) this.baseChain = baseChain ?? NO_CHAIN;
    if (damage?.type === 'entry' && links[damage.index - base.index - 1] === undefined) this.damage = null;
    const appended = this.memory.entries.slice(links.length);
    for (const [place, stored] of appended.entries()) {
      const entry = entries?.[place] ?? stored;
      links.push({ entry, chain: this.entryChains.of(links.at(-1)?.chain ?? this.baseChain, entry) });
    }
    return { before: hardStateBefore, after: this.hardState, removedFrom, removedChains, appended };
  }

  /** To be called when the memory disk has been emptied. */
  afterReset(): void {
    this.links = [];
    this.baseChain = CHAIN_START;
    this.damage = null;
    this.before = null;
    this.historyCount += 1;
  }

  /** Damages a random row or entry, if there is one. */
  damageAtRandom(random: Random): Damage | null {
    const rows = [...(this.memory.checkpoint?.rows.keys() ?? [])];
    if (rows.length > 0 && random.chance(0.5)) this.damage = { type: 'row', key: random.pick(rows) };
    else if (this.links.length > 0) this.damage = { type: 'entry', index: random.pick(this.links).entry.index };
    return this.damage;
  }

  isRowDamaged(key: Uint8Array): boolean {
    return this.damage?.type === 'row' && this.damage.key === Buffer.from(key).toString('latin1');
  }

  /** @throws LogStoreError corrupt */
  assertReadable(key: Uint8Array): void {
    if (this.isRowDamaged(key)) throw new LogStoreError('corrupt', 'a row of the checkpoint is not what was written');
  }

  /** Replaces the disk with an empty one. */
  wipe(storeId: StoreId = this.identity.storeId): void {
    this.rollBackTo(new DiskImage(this.entryChains, new MemoryDisk(storeId)));
    this.afterReset();
  }

  copy(): DiskImage {
    const copy = new DiskImage(this.entryChains);
    copy.rollBackTo(this);
    return copy;
  }

  /** Applies `change`, which loses data that the cluster may rely on, and keeps the old contents in `before`. */
  lose(change: () => void): void {
    const before = this.copy();
    change();
    this.before = before;
    this.damage = { type: 'lost' };
    this.historyCount += 1;
  }

  /** Restores the contents of a copy. Fences the last process, so that a save in flight cannot reach them. */
  rollBackTo({ memory, links, baseChain }: DiskImage): void {
    const { hardState, base, entries, checkpoint, identity } = memory;
    Object.assign(this.memory, { hardState, base, entries: entries.slice(), owner: null });
    this.memory.checkpoint = checkpoint && { meta: checkpoint.meta, rows: new Map(checkpoint.rows) };
    Object.assign(this.identity, identity, { peers: new Map(identity.peers) });
    this.links = links.slice();
    this.baseChain = baseChain;
    this.damage = null;
  }

  /** Returns the index of the first entry that was mutated in memory after it was written, or null. */
  firstChanged(): LogIndex | null {
    let previous = this.baseChain;
    for (const { entry, chain } of this.links) {
      if (chained(previous, entry) !== chain) return entry.index;
      previous = chain;
    }
    return null;
  }
}
