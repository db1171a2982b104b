import type { LeaseId } from '@latchkey/state-machine';

/** What a client believes of its session at this moment, by its own clock. */
export type SessionBelief = {
  readonly leaseId: LeaseId;
  readonly remainingMs: number;
  /** A `remainingMs` up to this value is tolerated, because the run's clock drift exceeds the SDK's safety margin. */
  readonly toleranceMs: number;
};

/** What a client believes of a lock that it was granted. */
export type LockBelief = {
  readonly client: string;
  /** `<space>/<name>`. */
  readonly lock: string;
  readonly fencingToken: number;
  readonly remainingMs: number;
  readonly toleranceMs: number;
  /** The client's process is paused, so it cannot be notified. */
  readonly isPaused: boolean;
  /** The lock's abort signal has fired. */
  readonly isAborted: boolean;
};

/** The sessions and locks that clients believe they hold. Invariants compare them with each state change. */
export interface ClientBeliefs {
  sessions(): Iterable<SessionBelief>;
  locks(): Iterable<LockBelief>;
}

export const NO_BELIEFS: ClientBeliefs = { sessions: () => [], locks: () => [] };
