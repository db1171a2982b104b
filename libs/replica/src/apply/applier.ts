import {
  InvariantViolation,
  logIndex,
  term,
  type LogEntry,
  type LogIndex,
  type LogPosition,
  type Membership,
  type SnapshotMeta,
  type Term,
} from '@latchkey/raft';
import { Fifo } from '@latchkey/scheduler';
import { AppliedTerms } from './applied-terms.js';
import type { CommittedCommand, StateMachine } from '../ports/state-machine.js';
import {
  assertEnvelope,
  commandOf,
  incarnationOf,
  proposedAtMsOf,
  sequenceOf,
} from '../proposals/proposal-envelope.js';

export type ApplierOptions<Outcome> = {
  readonly stateMachine: StateMachine<Outcome>;
  readonly incarnation: number;
  /** In force before the first membership entry. */
  readonly initialMembership: Membership;
  /** The outcome of a proposal that this process made. */
  readonly onOwnOutcome: (sequence: number, outcome: Outcome) => void;
  /** See `ReplicaOptions.stateHash`. If absent, no hashes are recorded. */
  readonly stateHash?: (() => string) | undefined;
};

/** The hash of the state right after the entry at `index`. */
export type NotedHash = { readonly index: LogIndex; readonly hash: string };

const NO_HASHES: readonly NotedHash[] = [];

/** An item of the apply queue: committed entries, or a snapshot that replaces entries. */
type Committed =
  | { readonly type: 'entries'; readonly entries: readonly LogEntry[] }
  | { readonly type: 'snapshot'; readonly meta: SnapshotMeta };

/**
 * Applies committed entries to the state machine, one slice at a time. The state machine outlives the Raft core:
 * after a reload of the store, a new core hands out entries that were already applied, and those are skipped.
 */
export class Applier<Outcome> {
  private readonly queue = new Fifo<Committed>();
  /** How many entries of the queue's first item are done. */
  private offset = 0;
  private readonly appliedTerms = new AppliedTerms();
  private lastAppliedIndex = logIndex(0);
  private lastAppliedTerm = term(0);
  private lastTakenIndex = logIndex(0);
  private lastQueuedIndex = logIndex(0);
  private lastCommittedIndex = logIndex(0);
  private lastMembership: Membership;
  private appliedBytes = 0;
  private queuedBytes = 0;
  /** The indexes of the queued snapshots. */
  private queuedSnapshots: LogIndex[] = [];
  /** Snapshots that were enqueued and are not reported durable yet. */
  private uninstalledCount = 0;
  /** Upcoming indexes at which the state hash is wanted, in order. */
  private hashIndexes: LogIndex[] = [];
  private nextHashIndex = Infinity;
  private notedHashes: NotedHash[] = [];
  /**
   * The term of the entry after `appliedIndex` while `StepwiseApply` is partway through it; otherwise null. Kept when
   * the core is replaced, so that the entry is resumed instead of being started again.
   */
  private unfinishedTerm: Term | null = null;

  constructor(private readonly options: ApplierOptions<Outcome>) {
    this.lastMembership = options.initialMembership;
  }

  /** Replaces the initial membership given to the constructor, if nothing has been applied yet. */
  beginWith(initialMembership: Membership): void {
    if (this.lastAppliedIndex === 0) this.lastMembership = initialMembership;
  }

  get appliedIndex(): LogIndex {
    return this.lastAppliedIndex;
  }

  /** Term of the entry at `appliedIndex`. */
  get appliedTerm(): Term {
    return this.lastAppliedTerm;
  }

  /** The metadata that a snapshot of the current state would have. */
  get position(): SnapshotMeta {
    return { index: this.lastAppliedIndex, term: this.lastAppliedTerm, membership: this.lastMembership };
  }

  /** Total bytes of the commands applied by this process. Never decreases. */
  get appliedByteCount(): number {
    return this.appliedBytes;
  }

  /** The last entry known to be committed that this node holds, applied or not. */
  get committedIndex(): LogIndex {
    return this.lastCommittedIndex;
  }

  /** The last entry consumed from the current core, including entries skipped because an earlier run applied them. */
  get takenIndex(): LogIndex {
    return this.lastTakenIndex;
  }

  /** Whether `StepwiseApply` is partway through an entry. No checkpoint can be taken meanwhile. */
  get isInsideEntry(): boolean {
    return this.unfinishedTerm !== null;
  }

  get hasBacklog(): boolean {
    return this.queue.peek()?.type === 'entries';
  }

  /** Of the commands that wait to be applied. */
  get backlogBytes(): number {
    return this.queuedBytes;
  }

  /** The snapshot at the head of the queue, if any. No entry is applied until the state machine is restored from it. */
  get awaitedSnapshot(): SnapshotMeta | null {
    const head = this.queue.peek();
    return head?.type === 'snapshot' ? head.meta : null;
  }

  /** Records the state hash right after the entry at `index` is applied. Does nothing if that point has passed. */
  noteHashAt(index: LogIndex): void {
    if (index < this.lastAppliedIndex || this.hashIndexes.includes(index)) return;
    if (index === this.lastAppliedIndex) return this.noteHash();
    this.hashIndexes.push(index);
    this.hashIndexes.sort((one, other) => one - other);
    this.nextHashIndex = this.hashIndexes[0] ?? Infinity;
  }

  /** The hashes recorded since the last call. */
  takeNotedHashes(): readonly NotedHash[] {
    if (this.notedHashes.length === 0) return NO_HASHES;
    const noted = this.notedHashes;
    this.notedHashes = [];
    return noted;
  }

  /** Committed entries, in order. */
  enqueue(entries: readonly LogEntry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.queue.push({ type: 'entries', entries });
    this.queuedBytes += commandBytes(entries);
    this.noteQueued(last.index);
  }

  /** Queues a snapshot in place of the entries up to `meta.index`. It is restored once it is durable. */
  enqueueSnapshot(meta: SnapshotMeta): void {
    this.queue.push({ type: 'snapshot', meta });
    this.queuedSnapshots.push(meta.index);
    this.uninstalledCount += 1;
    this.noteQueued(meta.index);
  }

  /** The oldest queued snapshot is durable, so this node now holds the entries that it covers. */
  installed(): void {
    this.uninstalledCount -= 1;
    this.noteQueued(this.lastQueuedIndex);
  }

  /** Applies queued entries. After each entry, or part of one, `isOver` gets the bytes completed and may end the slice. */
  applySlice(isOver: (byteCount: number) => boolean): void {
    // A slice that resumes an entry ends with it. Otherwise a series of large entries would leave no gap for a
    // checkpoint.
    const beganInsideEntry = this.isInsideEntry;
    for (let head = this.queue.peek(); head?.type === 'entries'; head = this.queue.peek()) {
      const entry = head.entries[this.offset];
      if (entry !== undefined && !this.take(entry)) {
        if (isOver(0)) return;
        continue;
      }
      const byteCount = entry?.type === 'command' ? entry.data.byteLength : 0;
      this.queuedBytes -= byteCount;
      this.offset += 1;
      if (this.offset === head.entries.length) {
        this.queue.shift();
        this.offset = 0;
      }
      if (isOver(byteCount) || (beganInsideEntry && !this.isInsideEntry)) return;
    }
  }

  /** The state machine was restored to `meta`. Everything queued up to there is dropped. */
  restored(meta: SnapshotMeta): void {
    if (meta.index < this.lastAppliedIndex) {
      throw new InvariantViolation(`the state went back from ${this.lastAppliedIndex} to ${meta.index}`);
    }
    this.unfinishedTerm = null;
    this.lastAppliedIndex = meta.index;
    this.lastAppliedTerm = meta.term;
    this.lastTakenIndex = meta.index;
    this.lastMembership = meta.membership;
    this.appliedTerms.restartAt(meta.index, meta.term);
    this.dropThrough(meta.index);
    this.reachedHashIndex();
  }

  /**
   * A new core will hand out every committed entry after `start` again. Those already applied are skipped.
   * @throws InvariantViolation if the durable log at `start` contradicts what was applied
   */
  restart(start: LogPosition): void {
    if (start.index > this.lastAppliedIndex) {
      throw new InvariantViolation(`the log begins after ${start.index}, applied is only ${this.lastAppliedIndex}`);
    }
    this.appliedTerms.assertSame(start.index, start.term);
    this.queue.clear();
    this.queuedBytes = 0;
    this.offset = 0;
    this.queuedSnapshots = [];
    this.uninstalledCount = 0;
    this.lastTakenIndex = start.index;
    this.lastQueuedIndex = start.index;
    if (start.index > this.lastCommittedIndex) this.lastCommittedIndex = start.index;
  }

  private noteQueued(index: LogIndex): void {
    this.lastQueuedIndex = index;
    // `committedIndex` must not pass a snapshot that is not durable yet: the store does not hold its entries.
    if (this.uninstalledCount === 0 && index > this.lastCommittedIndex) this.lastCommittedIndex = index;
  }

  /** Drops queued items through the last snapshot at or before `index`. */
  private dropThrough(index: LogIndex): void {
    while ((this.queuedSnapshots[0] ?? Infinity) <= index) {
      const dropped = this.queue.shift();
      if (dropped?.type === 'entries') this.queuedBytes -= commandBytes(dropped.entries.slice(this.offset));
      else this.queuedSnapshots.shift();
      this.offset = 0;
    }
  }

  /** Returns false if the entry needs more steps. */
  private take(entry: LogEntry): boolean {
    if (entry.index !== this.lastTakenIndex + 1) throw this.outOfOrder(entry.index);
    if (entry.index <= this.lastAppliedIndex) {
      this.appliedTerms.assertSame(entry.index, entry.term);
      this.lastTakenIndex = entry.index;
      return true;
    }
    if (!this.apply(entry)) return false;
    this.lastTakenIndex = entry.index;
    this.lastAppliedIndex = entry.index;
    this.lastAppliedTerm = entry.term;
    this.appliedTerms.record(entry.index, entry.term);
    if (entry.index >= this.nextHashIndex) this.reachedHashIndex();
    return true;
  }

  /** Records the hash if it is wanted here. Indexes that a snapshot skipped are dropped without one. */
  private reachedHashIndex(): void {
    const isWanted = this.hashIndexes.includes(this.lastAppliedIndex);
    this.hashIndexes = this.hashIndexes.filter((index) => index > this.lastAppliedIndex);
    this.nextHashIndex = this.hashIndexes[0] ?? Infinity;
    if (isWanted) this.noteHash();
  }

  private noteHash(): void {
    const { stateHash } = this.options;
    if (stateHash !== undefined) this.notedHashes.push({ index: this.lastAppliedIndex, hash: stateHash() });
  }

  private apply(entry: LogEntry): boolean {
    const { stateMachine } = this.options;
    if (this.unfinishedTerm !== null && this.unfinishedTerm !== entry.term) {
      throw new InvariantViolation(`entry ${entry.index} was begun in term ${this.unfinishedTerm}, not ${entry.term}`);
    }
    if (entry.type !== 'command') {
      stateMachine.advance(entry.index, entry.term);
      if (entry.type === 'membership') this.lastMembership = entry.membership;
      return true;
    }
    const envelope = entry.data;
    assertEnvelope(envelope);
    const { stepwise } = stateMachine;
    if (stepwise === undefined) return this.finished(envelope, stateMachine.apply(committedOf(entry, envelope)));
    const outcome = this.isInsideEntry ? stepwise.resume() : stepwise.begin(committedOf(entry, envelope));
    this.unfinishedTerm = outcome === null ? entry.term : null;
    return outcome !== null && this.finished(envelope, outcome);
  }

  private finished(envelope: Uint8Array, outcome: Outcome): true {
    this.appliedBytes += envelope.byteLength;
    if (incarnationOf(envelope) === this.options.incarnation) {
      this.options.onOwnOutcome(sequenceOf(envelope), outcome);
    }
    return true;
  }

  private outOfOrder(index: LogIndex): InvariantViolation {
    return new InvariantViolation(
      `entry ${index} was committed after ${this.lastTakenIndex} (applied up to ${this.lastAppliedIndex})`,
    );
  }
}

const commandBytes = (entries: readonly LogEntry[]): number =>
  entries.reduce((sum, entry) => sum + (entry.type === 'command' ? entry.data.byteLength : 0), 0);

const committedOf = (position: LogPosition, envelope: Uint8Array): CommittedCommand => ({
  index: position.index,
  term: position.term,
  proposedAtMs: proposedAtMsOf(envelope),
  command: commandOf(envelope),
});
