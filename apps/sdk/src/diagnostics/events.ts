import type { Blocker, LockMode } from '@latchkey/contracts';

/** Runs a function of the application, for example in the context of a span. It must call `work` once and return its result. */
export type Around = <Result>(work: () => Result) => Result;

/** A call that acquires a lock. Re-entering a lock is not one. */
export type LockWaitEvent = {
  /** Several for `lockAll`. */
  readonly names: readonly string[];
  readonly mode: LockMode;
  /** A subscriber may set this W3C trace context at the start. It is stored with the queue entry, and given to those that wait for it. */
  traceparent?: string;
  /** At the end: the last 16 holders that it waited for, in the order in which they released. Those of other clients need a `traceparent`. */
  waitedFor: readonly Blocker[];
  /** At the end, if the lock was granted. */
  fencingToken?: number;
  /** At the end, if it was not. */
  error?: unknown;
  /** With `error`: whether it is the reason of the call's signal. */
  isAborted?: boolean;
  /** With `error`: `performance.now()` when the call failed. The end is published up to 1 s later, when a node has named the holders. */
  failedAtMs?: number;
};

/** From the grant of a lock until its release begins or it is lost. */
export type LockHoldEvent = {
  readonly wait: LockWaitEvent;
  readonly fencingToken: number;
  /** A subscriber may set this at the start. It encloses the function of `run`. */
  around?: Around;
  /** At the end, if the lock was lost or the client was closed. */
  error?: unknown;
};

/** A run of a cron job on this replica. */
export type CronRunEvent = {
  readonly name: string;
  readonly fireTime: Date;
  /** A subscriber may set this at the start. It encloses the method. */
  around?: Around;
  /** At the end, if the method failed. */
  error?: unknown;
  /** At the end, if the job's lock was lost during the run. */
  isInterrupted?: boolean;
};

/**
 * A partition on one member: `waiting` for its lock, `delayed` after crashes, `running`, `failing`, `stopping` once its signal
 * has aborted, and `stuck` if that takes more than 10 s.
 */
export type PartitionState = 'waiting' | 'delayed' | 'running' | 'failing' | 'stopping' | 'stuck';

/** From joining a partition group until leaving it. */
export type PartitionMemberEvent = { readonly group: string; readonly countOf: (state: PartitionState) => number };

/** From a call of a partition's handler until it has thrown, or has returned and its signal has aborted. */
export type PartitionRunEvent = {
  readonly group: string;
  readonly name: string;
  readonly fencingToken: number;
  /** At the end, if the handler failed. */
  error?: unknown;
};

/** A write to a namespace. It never has a value. */
export type ConfigWriteEvent = {
  readonly namespace: string;
  /** Such as `set`, `delete`, `import` or `rolloutStart`. */
  readonly operation: string;
  /** If the write names one setting. */
  readonly key: string | undefined;
  /** At the end, if it succeeded. */
  revision?: number;
  /** At the end, if it failed. */
  error?: unknown;
};

/** The life of a `live` setting. */
export type ConfigLiveEvent = {
  readonly namespaces: readonly string[];
  readonly path: string;
  readonly staleMs: () => number;
};

/** The same object is published on the channels `latchkey:<name>:start` and `latchkey:<name>:end` of `node:diagnostics_channel`. */
export type DiagnosticEvents = {
  'lock.wait': LockWaitEvent;
  'lock.hold': LockHoldEvent;
  'cron.run': CronRunEvent;
  'partition.member': PartitionMemberEvent;
  'partition.run': PartitionRunEvent;
  'config.write': ConfigWriteEvent;
  'config.live': ConfigLiveEvent;
};
