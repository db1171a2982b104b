import type { Blocker, LockMode } from '@latchkey/contracts';

/** Runs a function of the application, for example in the context of a span. It must call `work` once and return its result. */
export type Around = <Result>(work: () => Result) => Result;

/** A call that acquires a lock. Re-entering a lock is not one. */
export type LockWaitEvent = {
  /** The name of the lock, or several names for `lockAll`. */
  readonly names: readonly string[];
  readonly mode: LockMode;
  /** The TTL, for a timed lock. */
  ttlMs?: number;
  /** A subscriber may set this W3C trace context at the start. It is stored with the queue entry, and given to those that wait for it. */
  traceparent?: string;
  /**
   * Set at the end: the last 16 holders that the call waited for, in the order in which they released. Holders in other
   * clients are listed only if the call has a `traceparent`.
   */
  waitedFor: readonly Blocker[];
  /** The fencing token. Set at the end, if the lock was granted. */
  fencingToken?: number;
  /** The error. Set at the end, if the lock was not granted. */
  error?: unknown;
  /** Whether `error` is the abort reason of the call's signal. Set together with `error`. */
  isAborted?: boolean;
  /**
   * The value of `performance.now()` when the call failed. Set together with `error`. The end is published up to 1 s
   * later, when a node has named the holders.
   */
  failedAtMs?: number;
};

/** The hold of a lock, from its grant until its release begins or it is lost. */
export type LockHoldEvent = {
  readonly wait: LockWaitEvent;
  readonly fencingToken: number;
  /** A subscriber may set this at the start. It encloses the function of `run`. */
  around?: Around;
  /** The time that a timed hold had left. Set at the end. */
  remainingMs?: number;
  /** The error. Set at the end, if the lock was lost or the client was closed. */
  error?: unknown;
};

/** A run of a cron job on this replica. */
export type CronRunEvent = {
  readonly name: string;
  readonly fireTime: Date;
  /** A subscriber may set this at the start. It encloses the method. */
  around?: Around;
  /** The error. Set at the end, if the method failed. */
  error?: unknown;
  /** Whether the run lost the job's lock, or a shutdown left it to another replica. Set at the end. */
  isInterrupted?: boolean;
};

/**
 * A partition on one member: `waiting` for its lock, `delayed` after crashes, `running`, `failing`, `stopping` once its signal
 * has aborted, and `stuck` if that takes more than 10 s.
 */
export type PartitionState = 'waiting' | 'delayed' | 'running' | 'failing' | 'stopping' | 'stuck';

/** A membership of a partition group, from joining until leaving. */
export type PartitionMemberEvent = { readonly group: string; readonly countOf: (state: PartitionState) => number };

/**
 * One call of a partition's handler. It ends when the handler has thrown, or has returned and its signal has aborted.
 */
export type PartitionRunEvent = {
  readonly group: string;
  readonly name: string;
  readonly fencingToken: number;
  /** The error. Set at the end, if the handler failed. */
  error?: unknown;
};

/** A write to a namespace. The event never includes the value. */
export type ConfigWriteEvent = {
  readonly namespace: string;
  /** The kind of write, such as `set`, `delete`, `import` or `rolloutStart`. */
  readonly operation: string;
  /** The key, if the write names one setting. */
  readonly key: string | undefined;
  /** The revision of the write. Set at the end, if it succeeded. */
  revision?: number;
  /** The error. Set at the end, if the write failed. */
  error?: unknown;
};

/** The life of a `live` setting. */
export type ConfigLiveEvent = {
  readonly namespaces: readonly string[];
  readonly path: string;
  readonly staleMs: () => number;
};

/**
 * The events by name. Each is published as the same object on the channels `latchkey:<name>:start` and
 * `latchkey:<name>:end` of `node:diagnostics_channel`.
 */
export type DiagnosticEvents = {
  'lock.wait': LockWaitEvent;
  'lock.hold': LockHoldEvent;
  'cron.run': CronRunEvent;
  'partition.member': PartitionMemberEvent;
  'partition.run': PartitionRunEvent;
  'config.write': ConfigWriteEvent;
  'config.live': ConfigLiveEvent;
};
