import { readId, type LogIndex, type ReadId, type Term } from '@latchkey/raft';
import type { LeaderView } from '../leader-view.js';
import { noLeader, overloaded } from '../proposals/pending-proposals.js';
import type { ReplicaError } from '../replica-error.js';

export type ReadWaiter = {
  readonly deadlineMs: number;
  /** For `confirmLeadership`, the term in which this node was leader at the call; null for a read. */
  readonly leaderTerm: Term | null;
  /** The read index; it may not be applied here yet. */
  readonly resolve: (readIndex: LogIndex) => void;
  /** NO_LEADER or OVERLOADED. */
  readonly reject: (error: ReplicaError) => void;
};

export type ReadRoundsOptions = {
  /** A failed attempt is repeated after this, or as soon as a leader appears. */
  readonly retryDelayMs: number;
  readonly maxWaiting: number;
  /**
   * The first read id. Differs between incarnations, so that a response to an earlier process matches no read of this
   * one.
   */
  readonly firstReadId: number;
};

type Attempt = { readonly readId: ReadId; readonly waiters: readonly ReadWaiter[] };

/** Further callers share the attempt that starts when one of these has ended. */
const MAX_ATTEMPTS_IN_FLIGHT = 4_096;

/**
 * Batches linearizable reads (ReadIndex, Raft thesis §6.4): all waiting callers share one attempt. A caller that
 * arrives during an attempt joins the next, because the confirmation must begin after the call. Each attempt has its
 * own id (FAILURE-MODES 22).
 */
export class ReadRounds {
  private waiting: ReadWaiter[] = [];
  private inFlight: Attempt[] = [];
  private lastReadId: number;
  private retryAtMs = 0;
  private deadlineBoundMs = Infinity;

  constructor(private readonly options: ReadRoundsOptions) {
    this.lastReadId = options.firstReadId - 1;
  }

  nextDeadlineMs(): number {
    const retryMs = this.inFlight.length === 0 && this.waiting.length > 0 ? this.retryAtMs : Infinity;
    return Math.min(retryMs, this.deadlineBoundMs);
  }

  join(waiter: ReadWaiter): void {
    if (this.waiting.length >= this.options.maxWaiting) {
      waiter.reject(overloaded(`${this.options.maxWaiting} pending linearizable reads`));
      return;
    }
    this.deadlineBoundMs = Math.min(this.deadlineBoundMs, waiter.deadlineMs);
    this.waiting.push(waiter);
  }

  /**
   * Starts an attempt for all waiting callers and returns its id; null if none should start now.
   * @param mayOverlap the attempts in flight wait for a store that batches confirmations itself
   */
  begin(nowMs: number, mayOverlap: boolean = false): ReadId | null {
    if (this.waiting.length === 0 || nowMs < this.retryAtMs) return null;
    if (this.inFlight.length >= (mayOverlap ? MAX_ATTEMPTS_IN_FLIGHT : 1)) return null;
    this.lastReadId += 1;
    const id = readId(this.lastReadId);
    this.inFlight.push({ readId: id, waiters: this.waiting });
    this.waiting = [];
    return id;
  }

  complete(id: ReadId, readIndex: LogIndex, view: LeaderView): void {
    for (const waiter of this.take(id) ?? []) {
      if (waiter.leaderTerm === null || isLeaderOf(waiter.leaderTerm, view)) waiter.resolve(readIndex);
      else waiter.reject(noLeader());
    }
  }

  fail(id: ReadId, nowMs: number): void {
    const waiters = this.take(id);
    if (waiters === undefined) return;
    this.retryAtMs = nowMs + this.options.retryDelayMs;
    this.waiting = [...waiters, ...this.waiting];
  }

  leaderChanged(view: LeaderView): void {
    this.retryAtMs = 0;
    const stillLeads = (waiter: ReadWaiter): boolean => {
      if (waiter.leaderTerm === null || isLeaderOf(waiter.leaderTerm, view)) return true;
      waiter.reject(noLeader());
      return false;
    };
    this.waiting = this.waiting.filter(stillLeads);
    this.keepInFlight(stillLeads);
  }

  /** The core's run has ended, so the attempt in flight gets no result. Its callers go back to waiting. */
  coreLost(): void {
    this.waiting = [...this.inFlight.splice(0).flatMap(({ waiters }) => waiters), ...this.waiting];
  }

  expire(nowMs: number): void {
    if (nowMs < this.deadlineBoundMs) return;
    this.deadlineBoundMs = Infinity;
    const isInTime = (waiter: ReadWaiter): boolean => {
      if (waiter.deadlineMs <= nowMs) {
        waiter.reject(noLeader());
        return false;
      }
      this.deadlineBoundMs = Math.min(this.deadlineBoundMs, waiter.deadlineMs);
      return true;
    };
    this.waiting = this.waiting.filter(isInTime);
    this.keepInFlight(isInTime);
  }

  failAll(error: ReplicaError): void {
    this.coreLost();
    const failed = this.waiting;
    this.waiting = [];
    this.deadlineBoundMs = Infinity;
    for (const waiter of failed) waiter.reject(error);
  }

  /** Drops an attempt that has no callers left, so that it does not block the next. */
  private keepInFlight(isKept: (waiter: ReadWaiter) => boolean): void {
    this.inFlight = this.inFlight
      .map((attempt) => ({ ...attempt, waiters: attempt.waiters.filter(isKept) }))
      .filter(({ waiters }) => waiters.length > 0);
  }

  private take(id: ReadId): readonly ReadWaiter[] | undefined {
    const at = this.inFlight.findIndex((attempt) => attempt.readId === id);
    return at < 0 ? undefined : this.inFlight.splice(at, 1)[0]?.waiters;
  }
}

function isLeaderOf(leaderTerm: Term, view: LeaderView): boolean {
  return view.role === 'leader' && view.term === leaderTerm;
}
