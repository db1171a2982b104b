import type { LeaseId } from '../ids.js';

/** Logs and rows store indexes into this list, so never reorder it. */
export const LOCK_MODES = ['exclusive', 'shared', 'semaphore'] as const;

/** Stands for the lease itself: `queueLeave` also releases this caller's entries. */
export const DEFAULT_CALLER = '0';
export const MAX_LOCK_NAMES = 256;
/** The limit before `BEHAVIOURS.timedLocks`. */
export const FIRST_MAX_LOCK_NAMES = 64;
export const MAX_CHAIN_TOKENS = 64;
export const MAX_PERMITS = 1_000_000;
export const MAX_LOCK_DELAY_MS = 60_000;

/** How a lock is held. `weight` and `permits` are 1 unless it is a semaphore. */
export type LockTerms = {
  readonly mode: (typeof LOCK_MODES)[number];
  readonly weight: number;
  readonly permits: number;
  /** How long the lock stays unavailable after the holder's lease has expired. */
  readonly delayMs: number;
  /** The TTL that a timed lock starts with. Such a lock is exclusive, and has no delay. */
  readonly ttlMs?: number;
};

export const PLAIN_TERMS: LockTerms = { mode: 'exclusive', weight: 1, permits: 1, delayMs: 0 };

/** Enters all named queues in one revision, or finds the entries that this caller of the lease already has. */
export type LockEnterCommand = {
  readonly type: 'lockEnter';
  /** More than one only in exclusive mode. */
  readonly names: readonly string[];
  readonly leaseId: LeaseId;
  readonly caller: string;
  readonly terms: LockTerms;
  /** Fencing tokens of the lease's locks that will not be released while this request waits. */
  readonly chain: readonly number[];
  readonly wait: boolean;
  readonly value: Uint8Array;
};

/** Removes a caller's entries from all of their queues. `name` is any one of them. */
export type LockLeaveCommand = {
  readonly type: 'lockLeave';
  readonly name: string;
  readonly leaseId: LeaseId;
  readonly caller: string;
  readonly onlyIfWaiting: boolean;
};

/**
 * Like `lockEnter`. If the request holds once this command has run, its timed hold starts: its keys move to the new lease
 * `holdId`. A request that had to wait therefore holds under `leaseId` until its caller repeats the command.
 */
export type TimedEnterCommand = Omit<LockEnterCommand, 'type'> & {
  readonly type: 'timedEnter';
  readonly terms: { readonly ttlMs: number };
  readonly holdId: LeaseId;
};

export type EnterCommand = LockEnterCommand | TimedEnterCommand;

/** Releases the timed hold that has this lease. If it has not started, it never will. */
export type TimedEndCommand = { readonly type: 'timedEnd'; readonly leaseId: LeaseId };

/** Releases a lock at its `maxHoldMs`, and says so in the history. A plain lock has no `caller`. */
export type LockOverrunCommand = Pick<LockLeaveCommand, 'name' | 'leaseId'> & {
  readonly type: 'lockOverrun';
  readonly caller: string | undefined;
};

export type LockCommand = EnterCommand | LockLeaveCommand | LockOverrunCommand | TimedEndCommand;
