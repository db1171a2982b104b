import type { Command, LeaseId } from '@latchkey/state-machine';

/**
 * A lease is checkpointed after half of its remaining time, within these bounds. So each leader that lasts that long
 * brings the expiry nearer (FAILURE-MODES 40).
 */
const MAX_CHECKPOINT_INTERVAL_MS = 60_000;
/** A lease with less left than twice this is not worth a log entry. */
const MIN_CHECKPOINT_INTERVAL_MS = 500;
const RENEWAL_PATIENCE_MS = 500;

/** One lease as its lessor counts it, on the monotonic clock of this leader. */
export type CountedLease = {
  readonly leaseId: LeaseId;
  ttlMs: number;
  /** When the lessor next looks at it; Infinity while it is overdue. A shorter TTL leaves an outdated entry in the queue. */
  dueMs: number;
  deadlineMs: number;
  /**
   * Like `deadlineMs`, but without renewals that the quorum has not confirmed. A later leader keeps the lease at least
   * this long.
   */
  promisedUntilMs: number;
  /** Until then, a query waits for the renewal that follows a new TTL, so that it does not miss the extension. */
  awaitsRenewalUntilMs: number;
  checkpointAtMs: number;
  /** The deadline that this leader gave it at its start, if it existed then. */
  readonly inheritedDeadlineMs: number | null;
  /** Whether a later leader may count from less than the full TTL. If so, a renewal has to go through the log first. */
  isCheckpointed: boolean;
  /**
   * The lease's latest checkpoint or renewal that is in flight through the log. It alone decides whether a checkpoint
   * remains.
   */
  underway: Command | null;
  /** Whether its expiry has been proposed and the outcome is not known yet. */
  isEnding: boolean;
};

/** A checkpoint, or the renewal that undoes those before it. */
export type Proposed = { readonly lease: CountedLease; readonly command: Command; readonly wasCheckpointed: boolean };

export type LeaseTerms = Pick<CountedLease, 'leaseId' | 'ttlMs' | 'isCheckpointed'> & {
  readonly remainingMs: number;
  readonly isInherited?: boolean;
};

export function countedFrom(nowMs: number, terms: LeaseTerms): CountedLease {
  const { leaseId, ttlMs, remainingMs, isCheckpointed, isInherited = false } = terms;
  const deadlineMs = nowMs + remainingMs;
  return {
    leaseId,
    ttlMs,
    dueMs: deadlineMs,
    deadlineMs,
    promisedUntilMs: deadlineMs,
    awaitsRenewalUntilMs: 0,
    checkpointAtMs: checkpointTimeMs(nowMs, remainingMs),
    inheritedDeadlineMs: isInherited ? deadlineMs : null,
    isCheckpointed,
    underway: null,
    isEnding: false,
  };
}

export function checkpointTimeMs(nowMs: number, remainingMs: number): number {
  const intervalMs = Math.min(remainingMs / 2, MAX_CHECKPOINT_INTERVAL_MS);
  return intervalMs < MIN_CHECKPOINT_INTERVAL_MS ? Infinity : nowMs + intervalMs;
}

/** Puts off the first checkpoint since a renewal for as long as any lease goes without one. Takeovers alone must not keep a lease alive. */
export function postponeCheckpoint(lease: CountedLease): void {
  if (!lease.isCheckpointed && lease.deadlineMs !== lease.inheritedDeadlineMs)
    lease.checkpointAtMs = lease.deadlineMs - lease.ttlMs + MAX_CHECKPOINT_INTERVAL_MS;
}

export const nextDueMs = (lease: CountedLease): number => Math.min(lease.deadlineMs, lease.checkpointAtMs);

/** Counts a new TTL from now. If an expiry or a checkpoint may follow in the log, only the next renewal promises that time. */
export function retime(lease: CountedLease, ttlMs: number, nowMs: number): void {
  const isInDoubt = lease.isEnding || lease.isCheckpointed;
  lease.ttlMs = ttlMs;
  lease.deadlineMs = nowMs + ttlMs;
  lease.promisedUntilMs = Math.min(isInDoubt ? lease.promisedUntilMs : Infinity, lease.deadlineMs);
  lease.awaitsRenewalUntilMs = lease.promisedUntilMs < lease.deadlineMs ? nowMs + RENEWAL_PATIENCE_MS : 0;
  lease.checkpointAtMs = checkpointTimeMs(nowMs, ttlMs);
}

export function beginCheckpoint(lease: CountedLease, nowMs: number, lessorTerm: number): Proposed {
  const remainingTtlMs = Math.max(1, Math.ceil(lease.deadlineMs - nowMs));
  lease.checkpointAtMs = checkpointTimeMs(nowMs, remainingTtlMs);
  return begin(lease, { type: 'leaseCheckpoint', leaseId: lease.leaseId, remainingTtlMs, lessorTerm });
}

export function begin(lease: CountedLease, command: Command): Proposed {
  const wasCheckpointed = lease.isCheckpointed;
  // From now on, not from the apply: a renewal that comes between must go through the log behind the checkpoint.
  lease.isCheckpointed = true;
  lease.underway = command;
  return { lease, command, wasCheckpointed };
}
