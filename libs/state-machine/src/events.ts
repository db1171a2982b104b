import type { Key, LeaseId, Revision } from './ids.js';
import type { KeyRecord, PastRecord } from './mvcc/key-record.js';
import type { QueueSpace } from './commands.js';

type EventOf<Version> =
  | { readonly type: 'put'; readonly record: Version; readonly previous: Version | null }
  | { readonly type: 'delete'; readonly key: Key; readonly modRevision: Revision; readonly previous: Version };

type RevisionOf<Event> = {
  readonly revision: Revision;
  readonly proposedAtMs: number;
  readonly events: readonly Event[];
};

export type KeyEvent = EventOf<KeyRecord>;
/** Everything one transaction changed. Watches never split or merge these. */
export type RevisionEvents = RevisionOf<KeyEvent>;

/** An event read from the history. The values of its records may have been evicted from memory. */
export type PastKeyEvent = EventOf<PastRecord>;
export type PastRevisionEvents = RevisionOf<PastKeyEvent>;

/**
 * A queue key became a holder; its `createRevision` is the fencing token. Emitted exactly once per holder, including
 * for a `queueEnter` that acquires immediately and for a key that was written by a plain put.
 */
export type QueueGrant = {
  readonly space: QueueSpace;
  readonly name: string;
  readonly leaseId: LeaseId;
  readonly caller?: string | undefined;
  readonly fencingToken: Revision;
};

export type LeaseChange =
  | { readonly type: 'granted'; readonly leaseId: LeaseId; readonly ttlMs: number }
  | { readonly type: 'retimed'; readonly leaseId: LeaseId; readonly ttlMs: number }
  | { readonly type: 'ended'; readonly leaseId: LeaseId; readonly reason: 'revoked' | 'expired' }
  | { readonly type: 'checkpointed'; readonly leaseId: LeaseId; readonly remainingTtlMs: number }
  | { readonly type: 'renewed'; readonly leaseId: LeaseId };
