import type { InstanceInfo } from './instance.js';
import type { LockHold } from './operations/locks.js';
import type { LockMode, WireQueueEntry } from './records.js';

/** One page of a listing under `/v1/browse`. */
export type BrowsePage<Item> = {
  /** The matches that the caller may read. */
  readonly total: number;
  readonly items: readonly Item[];
};

export type QueueEntrySummary = Pick<WireQueueEntry, 'ttlMs' | 'holdId' | 'remainingMs'> & {
  readonly lease: string;
  /** The process behind the lease, as its client describes it. Without labels once its session has ended. */
  readonly instance: InstanceInfo | null;
  /** The first 512 bytes of the owner's JSON text, or of a candidate's value. */
  readonly owner: string | null;
  /** The identity that granted the lease; null without authentication. */
  readonly identity: string | null;
  readonly mode: LockMode;
  readonly weight: number;
  readonly fencingToken: number;
  /** How long it has held or waited. */
  readonly elapsedMs: number;
  /** The lease has expired, and the entry serves its lock delay. */
  readonly delayed: boolean;
};

/** A lock or an election, with its first holders and waiters. */
export type QueueSummary = {
  readonly name: string;
  /** In a grouped listing, for a coordinator's lock: how many locks of partitions it stands for. */
  readonly partitionCount?: number;
  readonly holderCount: number;
  readonly waiterCount: number;
  readonly holders: readonly QueueEntrySummary[];
  readonly waiters: readonly QueueEntrySummary[];
};

export type HoldSummary = Pick<QueueEntrySummary, 'lease' | 'instance' | 'owner' | 'fencingToken' | 'ttlMs'> & {
  /** @asType number */
  readonly acquiredAtMs: number;
  /** @asType number */
  readonly endedAtMs: number;
  readonly endReason: NonNullable<LockHold['endReason']>;
};

export type QueueDetail = QueueSummary & {
  /** The answering node's wall clock. */
  readonly nowMs: number;
  /** Finished holds, newest first. */
  readonly history: readonly HoldSummary[];
  readonly canRelease: boolean;
};

/** The latest version of a setting. */
export type SettingSummary = {
  /** `<namespace>/<key>` */
  readonly path: string;
  /** The first 512 bytes of the value's text, or the mask of a secret. Null if the setting is deleted. */
  readonly preview: string | null;
  readonly secret: boolean;
  /** That of this version. */
  readonly revision: number;
  /** @asType number */
  readonly updatedAtMs: number;
  readonly author: string;
  readonly comment: string;
  readonly lease: string | null;
  readonly canWrite: boolean;
  readonly canReveal: boolean;
};

export type SettingTreeEntry = {
  /** `<namespace>/<key>` */
  readonly path: string;
  /** The settings in a folder; null if the entry is itself a setting. */
  readonly count: number | null;
};

export type SessionSummary = {
  /** @pattern ^[0-9a-f]{16}$ */
  readonly id: string;
  readonly instance: InstanceInfo | null;
  /** The identity that granted the lease; null without authentication. */
  readonly identity: string | null;
  readonly ttlMs: number;
  readonly keyCount: number;
  /** The first of them. */
  readonly keys: readonly string[];
};

/** Latencies are null for an interval without a measurement. */
export type ActivitySample = {
  readonly atMs: number;
  /** @asType number */
  readonly writesPerSecond: number;
  /** @asType number */
  readonly grantsPerSecond: number;
  /** From proposal to apply, on the leader. @asType number */
  readonly commitMeanMs: number | null;
  /** @asType number */
  readonly commitMaxMs: number | null;
  /** @asType number */
  readonly diskMeanMs: number | null;
  /** The measurements in `commitMeanMs`. */
  readonly commitCount?: number;
  /** The measurements in `diskMeanMs`. */
  readonly diskCount?: number;
};

/** `nodeId` took the samples: the leader if it can be asked, otherwise the answering node. */
export type ActivityResult = {
  readonly nodeId: string;
  /** The wall clock of that node, which is the leader if there is one. @asType number */
  readonly nowMs: number;
  readonly samples: readonly ActivitySample[];
};

/** A key that a file of `config sync` has. */
export type SyncedKey = {
  readonly key: string;
  readonly fileName: string;
  readonly state: 'synced' | 'edited' | 'deleted';
  /** The first 512 bytes of the file's value, with masks for secrets. Null if it is the stored one. */
  readonly filePreview: string | null;
  /** The version of this key that has the file's value. Null if it is the stored one, or a field of another key. */
  readonly fileRevision: number | null;
  /** The key's latest change, unless it has the file's value or no history. */
  readonly handEdit: { readonly author: string; readonly comment: string; readonly updatedAtMs: number } | null;
};
