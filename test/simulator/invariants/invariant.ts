import type { HardState, LogEntry, LogIndex, LogPosition, NodeId, Role, SnapshotMeta, Term } from '@latchkey/raft';
import type { PeerMessage, ReplicaStatus } from '@latchkey/replica';
import type { ApplyResult, ColdKeyRecord } from '@latchkey/state-machine';

/** The read-only view of a disk that invariants use. */
export type DiskView = {
  readonly hardState: HardState;
  /** The last entry that the log no longer holds. */
  readonly base: LogPosition;
  readonly checkpoint: SnapshotMeta | null;
  readonly lastIndex: LogIndex;
  /** Returns the hash of the log up to and including `index` (see `chained`); null before the base or past the end. */
  chainAt(index: number): number | null;
  termAt(index: number): Term | null;
  entryAt(index: number): LogEntry | null;
  /** The contents before a data loss, while the cluster may still rely on them. */
  readonly before?: DiskView | null;
  /** Incremented when the store is reset, replaced or rolled back. Invariants track votes per value of this counter. */
  readonly historyCount?: number;
  readonly damage?: { readonly type: string } | null;
  readonly identity?: { readonly lost: string | null };
};

export type DiskFact = {
  readonly node: NodeId;
  readonly before: HardState;
  readonly after: HardState;
  readonly removedFrom: LogIndex | null;
  readonly removedChains: readonly number[];
  readonly appended: readonly LogEntry[];
  readonly disk: DiskView;
};

/** A disk's checkpoint or log base changed. A snapshot installation is reported as a `DiskFact` first. */
export type CheckpointFact = {
  readonly node: NodeId;
  readonly kind: 'save' | 'compact' | 'install';
  readonly baseBefore: LogIndex;
  readonly checkpointBefore: LogIndex;
  readonly disk: DiskView;
};

/** A state machine was restored from a checkpoint or snapshot. */
export type RestoredFact = { readonly node: NodeId; readonly position: LogPosition; readonly stateHash: string };

export type RoleFact = {
  readonly node: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly status: ReplicaStatus;
};

export type AppliedFact = {
  readonly node: NodeId;
  readonly index: LogIndex;
  readonly term: Term;
  /** Null for a no-op or membership entry. */
  readonly command: Uint8Array | null;
  /** Null if the hash was not sampled for this apply. */
  readonly stateHash: string | null;
  /** Null for an entry without a command. */
  readonly result: ApplyResult | null;
  /** No node had applied this index before. */
  readonly isFirst: boolean;
  readonly nowMs: number;
};

/** A node's status after a turn of its driver. `process` identifies the incarnation. */
export type TurnFact = { readonly node: NodeId; readonly process: number; readonly status: ReplicaStatus };

export type SentFact = { readonly from: NodeId; readonly to: NodeId; readonly message: PeerMessage };

/** A client got a successful response from a node that had applied up to `index`. */
export type AckFact = { readonly client: string; readonly index: LogIndex };

export type ReadFact = { readonly node: NodeId; readonly readIndex: LogIndex; readonly committedWhenAsked: LogIndex };

/** `put` null: the key was deleted. */
export type SeenEvent = {
  readonly key: string;
  readonly put: { readonly version: number; readonly value: Uint8Array } | null;
};

/** A watcher was given all events of a revision. */
export type WatchFact = { readonly watcher: string; readonly revision: number; readonly events: readonly SeenEvent[] };

/** A node tried to read an evicted value from its disk, and found no row. */
export type MissingValueFact = {
  readonly node: NodeId;
  readonly record: Pick<ColdKeyRecord, 'key' | 'modRevision'>;
  /** Whether the node's state still has that version for readers. */
  readonly isReadable: boolean;
  readonly appliedIndex: LogIndex;
  readonly disk: Pick<DiskView, 'checkpoint' | 'damage'>;
};

/**
 * An invariant that is checked during the run. Its input is facts (observed events), so a test can feed it a faulty
 * history.
 */
export interface Invariant {
  readonly name: string;
  diskWritten?(fact: DiskFact): void;
  checkpointWritten?(fact: CheckpointFact): void;
  restored?(fact: RestoredFact): void;
  roleChanged?(fact: RoleFact): void;
  sent?(fact: SentFact): void;
  applied?(fact: AppliedFact): void;
  turnEnded?(fact: TurnFact): void;
  acknowledged?(fact: AckFact): void;
  readServed?(fact: ReadFact): void;
  watched?(fact: WatchFact): void;
  valueMissing?(fact: MissingValueFact): void;
}

/** Reports a violation. The first one ends the run. */
export type Report = (message: string) => void;
