import { ChangedRows } from '../rows/changed-rows.js';
import type { LeaseId } from '../ids.js';
import { keepOutcome, outcomeOf, type KeptOutcome } from './kept-outcome.js';
import {
  FORGOTTEN_OUTCOME_BYTES,
  MAX_ALL_SESSIONS_OUTCOME_BYTES,
  MAX_SESSION_OUTCOMES,
  MAX_SESSION_OUTCOME_BYTES,
} from '../limits.js';
import { outcomeBytes, outcomeKeyBytes } from './outcome-bytes.js';
import { encodeOutcome } from '../codec/outcome-encoder.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { partCount } from '../rows/row-parts.js';

type Session = {
  readonly leaseId: LeaseId;
  acknowledgedThrough: number;
  /** Outcomes by sequence number. `takeChanges` moves them from `pending` to `taken`, so none is in both. */
  pending: Map<number, KeptOutcome>;
  taken: Map<number, KeptOutcome>;
  /** Outcome rows that the next checkpoint must delete. */
  gone: DeletedOutcomeRows[];
  /** The sum of `outcomeBytes` over the outcomes. The per-session limit applies to this. */
  heldBytes: number;
  /** `heldBytes` plus the records' keys. The limit on all sessions together applies to this. */
  bytesWithKeys: number;
};

/** The rows of one outcome to delete: parts `fromPart` (inclusive) to `toPart` (exclusive). */
export type DeletedOutcomeRows = {
  readonly leaseId: LeaseId;
  readonly sequence: number;
  readonly fromPart: number;
  readonly toPart: number;
};

/** Rows to write and to delete. */
export type SessionChanges = {
  /** `acknowledgedThrough` null: the session is gone. */
  readonly sessions: readonly { readonly leaseId: LeaseId; readonly acknowledgedThrough: number | null }[];
  readonly gone: readonly DeletedOutcomeRows[];
  readonly outcomes: readonly {
    readonly leaseId: LeaseId;
    readonly sequence: number;
    readonly outcome: KeptOutcome;
  }[];
};

/** A shared empty map; never modified. */
const NO_OUTCOMES = new Map<number, KeptOutcome>();

const NO_SESSIONS: readonly LeaseId[] = [];
const FORGOTTEN = refusal('ANSWER_FORGOTTEN');

/**
 * Caches the outcomes of each session's commands until the client acknowledges them, so that a retry does not execute
 * again. A session is identified by a lease and ends with it. An outcome keeps its records (previous versions, ranges)
 * in memory even after compaction, so the cache limits count and size per session, and the total size.
 * Source: Raft dissertation §6.3, FAILURE-MODES 38.
 */
export class Sessions {
  readonly #sessions = new Map<LeaseId, Session>();
  /** The sessions that have outcome rows to write or delete. */
  readonly #touched = new Set<Session>();
  readonly #changedRows = new ChangedRows<LeaseId>();
  #rowsOfEndedSessions: DeletedOutcomeRows[] = [];
  /** The sum over all sessions. */
  #bytesWithKeys = 0;

  /** The outcome of an earlier attempt; null when there was none; 'acknowledged' when it is not kept any more. */
  recall(leaseId: LeaseId, sequence: number): Outcome | 'acknowledged' | null {
    const session = this.#sessions.get(leaseId);
    if (sequence <= (session?.acknowledgedThrough ?? 0)) return 'acknowledged';
    const kept = session?.pending.get(sequence) ?? session?.taken.get(sequence);
    return kept === undefined ? null : outcomeOf(kept);
  }

  outcomeCount(leaseId: LeaseId): number {
    const session = this.#sessions.get(leaseId);
    return session === undefined ? 0 : heldOutcomes(session);
  }

  isFull(leaseId: LeaseId): boolean {
    const session = this.#sessions.get(leaseId);
    if (session === undefined) return false;
    return heldOutcomes(session) >= MAX_SESSION_OUTCOMES || session.heldBytes >= MAX_SESSION_OUTCOME_BYTES;
  }

  remember(leaseId: LeaseId, sequence: number, outcome: Outcome): void {
    const session = this.#open(leaseId);
    if (session.pending.size === 0) this.#touched.add(session);
    session.pending.set(sequence, keepOutcome(outcome));
    this.#countBytes(session, outcome, 1);
  }

  /**
   * Enforces the limit on all sessions together. The largest sessions lose their outcomes that contain records, until
   * the total is `FORGOTTEN_OUTCOME_BYTES` below the limit. Those commands are still deduplicated: a retry gets
   * ANSWER_FORGOTTEN. Returns the sessions that lost outcomes.
   */
  forgetLargest(): readonly LeaseId[] {
    if (this.#bytesWithKeys <= MAX_ALL_SESSIONS_OUTCOME_BYTES) return NO_SESSIONS;
    const affected: LeaseId[] = [];
    // Filter first: a few of 100,000 sessions may hold all the bytes, and sorting the rest would dominate the cost.
    const holding = [...this.#sessions.values()].filter(({ bytesWithKeys }) => bytesWithKeys > 0);
    for (const session of holding.sort(largestFirst)) {
      if (this.#bytesWithKeys <= MAX_ALL_SESSIONS_OUTCOME_BYTES - FORGOTTEN_OUTCOME_BYTES) break;
      this.#forgetRecords(session);
      affected.push(session.leaseId);
    }
    return affected;
  }

  /** Drops the outcomes up to and including `sequence`. Returns false if it was already acknowledged. */
  acknowledge(leaseId: LeaseId, sequence: number): boolean {
    const session = this.#open(leaseId);
    if (sequence <= session.acknowledgedThrough) return false;
    if (session.acknowledgedThrough === 0) this.#changedRows.created(leaseId);
    else this.#changedRows.changed(leaseId);
    const step = sequence - session.acknowledgedThrough;
    if (step <= heldOutcomes(session)) {
      for (let each = session.acknowledgedThrough + 1; each <= sequence; each += 1) this.#forget(session, each);
    } else {
      // The client can send an arbitrarily large number, so iterate over the outcomes instead of counting up to it.
      for (const each of [...session.pending.keys(), ...session.taken.keys()])
        if (each <= sequence) this.#forget(session, each);
    }
    if (session.gone.length > 0) this.#touched.add(session);
    session.acknowledgedThrough = sequence;
    return true;
  }

  end(leaseId: LeaseId): void {
    const session = this.#sessions.get(leaseId);
    if (session === undefined) return;
    this.#sessions.delete(leaseId);
    this.#touched.delete(session);
    if (session.acknowledgedThrough > 0) this.#changedRows.deleted(leaseId);
    for (const sequence of session.taken.keys()) this.#forget(session, sequence);
    for (const gone of session.gone) this.#rowsOfEndedSessions.push(gone);
    this.#bytesWithKeys -= session.bytesWithKeys;
  }

  /** Returns the changes since the last call, in time proportional to their number. */
  takeChanges(): SessionChanges {
    const sessions = this.#changedRows.take().map((leaseId) => {
      const acknowledgedThrough = this.#sessions.get(leaseId)?.acknowledgedThrough ?? 0;
      return { leaseId, acknowledgedThrough: acknowledgedThrough > 0 ? acknowledgedThrough : null };
    });
    const gone = this.#rowsOfEndedSessions.map((each) => this.#excludeOverwrittenParts(each));
    this.#rowsOfEndedSessions = [];
    const outcomes: { leaseId: LeaseId; sequence: number; outcome: KeptOutcome }[] = [];
    for (const session of this.#touched) {
      const { leaseId, pending } = session;
      for (const each of session.gone) gone.push(this.#excludeOverwrittenParts(each));
      session.gone = [];
      for (const [sequence, outcome] of pending) outcomes.push({ leaseId, sequence, outcome });
      if (session.taken.size === 0) session.taken = pending;
      else for (const [sequence, outcome] of pending) session.taken.set(sequence, outcome);
      session.pending = new Map();
    }
    this.#touched.clear();
    return { sessions, gone, outcomes };
  }

  /**
   * Excludes from a deletion the rows that a new outcome with the same sequence number overwrites. That happens when
   * ANSWER_FORGOTTEN replaces an outcome, or when a new session reuses the id of an ended one.
   */
  #excludeOverwrittenParts(gone: DeletedOutcomeRows): DeletedOutcomeRows {
    const replacement = this.#sessions.get(gone.leaseId)?.pending.get(gone.sequence);
    return replacement === undefined ? gone : { ...gone, fromPart: partsOf(outcomeOf(replacement)) };
  }

  #forgetRecords(session: Session): void {
    for (const [sequence, kept] of [...session.pending, ...session.taken]) {
      if (outcomeBytes(outcomeOf(kept)) === 0) continue;
      this.#forget(session, sequence);
      session.pending.set(sequence, FORGOTTEN);
    }
    this.#touched.add(session);
  }

  #forget(session: Session, sequence: number): void {
    const { leaseId, pending, taken } = session;
    const kept = pending.get(sequence) ?? taken.get(sequence);
    if (kept === undefined) return;
    const outcome = outcomeOf(kept);
    this.#countBytes(session, outcome, -1);
    if (pending.delete(sequence)) return;
    taken.delete(sequence);
    session.gone.push({ leaseId, sequence, fromPart: 0, toPart: partsOf(outcome) });
  }

  /** Adds the outcome's size to the byte counts, or subtracts it. */
  #countBytes(session: Session, outcome: Outcome, sign: 1 | -1): void {
    const heldBytes = outcomeBytes(outcome);
    if (heldBytes === 0) return;
    const bytesWithKeys = heldBytes + outcomeKeyBytes(outcome);
    session.heldBytes += sign * heldBytes;
    session.bytesWithKeys += sign * bytesWithKeys;
    this.#bytesWithKeys += sign * bytesWithKeys;
  }

  #open(leaseId: LeaseId): Session {
    const known = this.#sessions.get(leaseId);
    if (known !== undefined) return known;
    const session: Session = {
      leaseId,
      acknowledgedThrough: 0,
      pending: new Map(),
      taken: NO_OUTCOMES,
      gone: [],
      heldBytes: 0,
      bytesWithKeys: 0,
    };
    this.#sessions.set(leaseId, session);
    return session;
  }
}

const heldOutcomes = (session: Session): number => session.pending.size + session.taken.size;

const partsOf = (outcome: Outcome): number => partCount((sink) => encodeOutcome(sink, outcome));

/** Largest first. Ties are broken by lease id, so that the order is the same on every node. */
const largestFirst = (left: Session, right: Session): number =>
  right.bytesWithKeys - left.bytesWithKeys || (left.leaseId < right.leaseId ? -1 : 1);
