import { errorBody, type AcquireRequest, type ErrorBody, type ResultOf, type WireBlocker } from '@latchkey/contracts';
import type { Clock, Timer } from '@latchkey/replica';
import { andThen, schedulerOf } from '@latchkey/scheduler';
import {
  MAX_LEASES_FOR_HOLDS,
  queueNeed,
  singleKey,
  type Command,
  type KeyRecord,
  type LeaseId,
  type Outcome,
  type QueueEntryInfo,
  type StateReader,
} from '@latchkey/state-machine';
import type { BatchResult } from '../cluster/log/proposer.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { errorBodyOfRefusal, errorBodyOfReplica, TOO_MANY_HOLDS } from '../wire/wire-error.js';
import { leaveQueue } from './leave-queue.js';
import type { LockView } from './lock-view.js';
import { hadLock } from './past-holding.js';
import type { QueueEntryId } from './queue-entry-key.js';
import { blockerOf, blockersOf } from './trace-context.js';
import type { Waiter, Waiters } from './waiters.js';
import { entryIdOfAcquire } from './lock-command.js';
import type { Guard } from '../auth/principal.js';

export type AcquireReply = Guard & {
  /** Proposes on behalf of the caller. @throws ReplicaError */
  readonly propose: AcquisitionParts['propose'];
  readonly granted: (result: ResultOf<'acquire'>) => void;
  readonly failed: (error: ErrorBody) => void;
};

export type AcquisitionParts = {
  readonly clock: Clock;
  readonly reader: StateReader;
  readonly waiters: Waiters;
  readonly view: LockView;
  /** @throws ReplicaError */
  readonly propose: (commands: readonly Command[]) => Promise<BatchResult>;
  /** How long the lease lives at least; never rejects. */
  readonly remainingMs: (leaseId: LeaseId) => number | Promise<number>;
};

/** A request with a shorter wait is queued at once, because its wait counts from then. */
const MIN_PATIENT_WAIT_MS = 100;

/** Stands in a deadlock's cycle for a lock that the caller may not read. */
const HIDDEN_LOCK = '(hidden)';
const MAY_BE_GRANTED = 'the queue entry may still exist and be granted the lock; release it or acquire again';

type Traced = { readonly waitedFor: readonly WireBlocker[] };
type CancelReason = 'CANCELLED' | 'UNAVAILABLE';
const AWAITED = 'the lock is not held, but an earlier request waits for it together with another lock';

type LeaveReason = 'LOCK_WAIT_TIMEOUT' | CancelReason;

const LEAVE_MESSAGES: Readonly<Record<LeaveReason, string>> = {
  LOCK_WAIT_TIMEOUT: 'the lock was not granted in time',
  CANCELLED: 'cancelled',
  UNAVAILABLE: 'this node is stopping and removed the queue entry; retry on another node',
};
const STAY_MESSAGES: Readonly<Record<LeaveReason, string>> = {
  LOCK_WAIT_TIMEOUT: 'the lock was not granted in time; the queue entry stays, so acquire again or release it',
  CANCELLED: 'cancelled; the queue entry stays',
  UNAVAILABLE: 'this node is stopping; the queue entry stays, so retry on another node or release it',
};

/**
 * One `acquire` request, from its command to its response. The queue is replicated state; this class only waits for
 * what happens to one entry in it. It always responds from the current state, not from a remembered outcome, because a
 * request that was retried on another node has the outcome of its first attempt.
 */
export class Acquisition implements Waiter {
  readonly entryId: QueueEntryId;
  private phase: 'entering' | 'waiting' | 'leaving' | 'answered' = 'entering';
  private timer: Timer | null = null;
  private cancelledAs: CancelReason | null = null;
  private readonly waitMs: number | null;

  constructor(
    private readonly parts: AcquisitionParts,
    private readonly request: AcquireRequest,
    private readonly reply: AcquireReply,
  ) {
    this.entryId = entryIdOfAcquire(request);
    this.waitMs = request.waitMs ?? null;
  }

  get isAnswered(): boolean {
    return this.phase === 'answered';
  }

  /**
   * Whether the request will have to wait: as far as this node knows, others are ahead of it and the client has time.
   * It gets no response before one of them has left.
   */
  get mustQueue(): boolean {
    const { space, name, leaseId: lease } = this.entryId;
    const { reader } = this.parts;
    if (this.waitMs !== null && this.waitMs < MIN_PATIENT_WAIT_MS) return false;
    // Others in the queue need not be in its way.
    if (this.entryId.caller !== undefined) return false;
    return reader.queueLength(space, name) > 0 && reader.queueEntry(space, name, lease) === null;
  }

  /** The outcome of its `queueEnter` is known. */
  entered(outcome: Outcome): void {
    if (this.isAnswered) return;
    switch (outcome.type) {
      case 'refused':
        // The same code stands for a session's full window.
        if (
          outcome.code === 'TOO_MANY' &&
          this.request.holdId !== undefined &&
          this.parts.reader.leaseCount >= MAX_LEASES_FOR_HOLDS
        )
          return this.fail(TOO_MANY_HOLDS);
        return this.fail(
          outcome.code === 'PERMITS_MISMATCH'
            ? permitsMismatch(this.request, outcome.revisionDetail)
            : errorBodyOfRefusal(outcome),
        );
      case 'deadlock':
        return this.fail(
          deadlock(
            outcome.cycle.map((name) =>
              this.reply.may(queueNeed('read', 'locks', name)) ? textOfBytes(name) : HIDDEN_LOCK,
            ),
          ),
        );
      case 'held': {
        // A session may recall the outcome of an acquire of another lock.
        if (!this.reply.may({ permission: 'read', range: singleKey(outcome.holder.key) }))
          return this.fail(errorBody('PERMISSION_DENIED', 'the identity may not read the lock that is held'));
        const holder = this.parts.view.holder(this.entryId.space, this.entryId.name, outcome.holder);
        const other = holder.lease === this.entryId.leaseId ? 'caller' : 'lease';
        const details = { holder, currentRevision: outcome.revision, ...this.blockedBy(outcome.holder) };
        // The first entry of a plain lock always holds.
        if (holder.caller !== undefined && this.isWaiting(outcome.holder.key))
          return this.fail(errorBody('LOCK_HELD', AWAITED, { ...details, waiting: true }));
        return this.fail(errorBody('LOCK_HELD', `the lock is held by another ${other}`, details));
      }
      case 'acquired':
      case 'queued':
        return this.settleIn();
      default:
        return this.fail(errorBody('INTERNAL', `acquire had the outcome ${outcome.type}`));
    }
  }

  /**
   * Like `entered`, for a command with an idempotency key, whose outcome may be that of an earlier attempt. If that
   * attempt was refused, or its queue entry was removed when its client left, it had no lasting effect, and the command
   * is sent again without the key. A lock that was granted, at once or after a wait, is not requested again: it has
   * been released since.
   */
  enteredWithKey(outcome: Outcome, command: Command): void {
    const { space, name, leaseId: lease } = this.entryId;
    const { reader, clock } = this.parts;
    const proceed = (isOutdated: boolean): void => {
      if (isOutdated && this.cancelledAs === null) void this.enterAnew(command);
      else this.entered(outcome);
    };
    if (outcome.type !== 'queued' || reader.queueEntry(space, name, lease, this.entryId.caller) !== null)
      return proceed(outcome.type === 'held' && outcome.revision < reader.revision);
    const check = schedulerOf(clock).share(hadLock(reader, this.entryId, outcome.createRevision));
    void andThen(check, (wasGranted) => proceed(wasGranted === false));
  }

  /** Fails the request. Its command was not executed, or the outcome is unknown. */
  fail(error: ErrorBody): void {
    if (this.isAnswered) return;
    const mayHaveEntered = this.phase === 'entering' && error.code === 'OUTCOME_UNKNOWN';
    this.finish();
    this.reply.failed(error);
    // The client has given up, so it would never learn of a queue entry that was created after all, or of its grant.
    if (mayHaveEntered && this.cancelledAs !== null && this.request.stayQueued !== true)
      void leaveQueue(this.parts, this.entryId, () => undefined);
  }

  /** Called when the queue entry may have changed. */
  recheck(): void {
    if (this.isAnswered) return;
    const { space, name, leaseId: lease } = this.entryId;
    const entry = this.parts.reader.queueEntry(space, name, lease, this.entryId.caller);
    if (entry === null) {
      // While leaving, the outcome of the leave command tells why the entry is gone.
      if (this.phase !== 'leaving') this.fail(this.entryRemovedError());
      return;
    }
    if (entry.holding) return this.grant(entry.record);
    const denial = this.reply.denial();
    if (denial?.code === 'UNAUTHENTICATED' && this.request.signsInAgain === true) this.fail(denial);
    else if (denial !== null) void this.leave(denial);
  }

  /**
   * Cancels the wait, because the client no longer wants the lock or cannot wait on this node. The response is the
   * reason, or the grant if that came first.
   */
  cancel(reason: CancelReason = 'CANCELLED'): void {
    if (this.phase === 'entering') this.cancelledAs ??= reason;
    else if (this.phase === 'waiting') void this.leave(reason);
  }

  /**
   * The client is no longer listening, but its queue entry stays. The client may ask again via another node, and the
   * end of its lease removes the entry if it never does.
   */
  abandon(): void {
    this.finish();
  }

  private async enterAnew(command: Command): Promise<void> {
    try {
      const { outcomes } = await this.reply.propose([command]);
      for (const outcome of outcomes) this.entered(outcome);
    } catch (error) {
      const body = errorBodyOfReplica(error);
      if (body === null) throw error;
      this.fail(body);
    }
  }

  private settleIn(): void {
    this.phase = 'waiting';
    this.recheck();
    if (this.isAnswered) return;
    this.parts.waiters.add(this);
    if (this.cancelledAs !== null) void this.leave(this.cancelledAs);
    else if (this.waitMs !== null)
      this.timer = this.parts.clock.setTimer(this.waitMs, () => void this.leave('LOCK_WAIT_TIMEOUT'));
  }

  private async leave(reason: LeaveReason | ErrorBody): Promise<void> {
    if (this.phase !== 'waiting') return;
    // The client waits in several requests, and its next one may go to another node.
    if (this.request.stayQueued === true && typeof reason === 'string')
      return this.fail(errorBody(reason, STAY_MESSAGES[reason], this.detailsOf(reason)));
    const gaveUp =
      typeof reason === 'string' ? errorBody(reason, LEAVE_MESSAGES[reason], this.detailsOf(reason)) : reason;
    // The client has retried, and its other request still waits on this queue entry.
    if (this.parts.waiters.countAt(this.entryId) > 1) return this.fail(gaveUp);
    this.phase = 'leaving';
    const outcome = await leaveQueue(this.parts, this.entryId, () =>
      this.fail(errorBody('OUTCOME_UNKNOWN', MAY_BE_GRANTED)),
    );
    if (this.isAnswered) return;
    if (outcome?.type === 'queueLeft' && outcome.left) return this.fail(gaveUp);
    this.phase = 'waiting';
    this.recheck();
  }

  /** A timeout names the holder of the first requested lock that has one. */
  private detailsOf(reason: LeaveReason): ErrorBody['details'] {
    if (reason === 'UNAVAILABLE') return {};
    const { space, name: first, leaseId: lease, caller } = this.entryId;
    const own = this.parts.reader.queueEntry(space, first, lease, caller);
    const traced = own === null ? null : this.waitedFor(own.record, true);
    if (reason === 'CANCELLED') return { ...traced };
    for (const name of this.names) {
      const [front] = this.parts.reader.queue(space, name, 1);
      if (front?.holding === true) return { holder: this.parts.view.holder(space, name, front), ...traced };
    }
    return { ...traced };
  }

  /** The first entry of a free lock's queue can be waiting for another lock of its request. */
  private isWaiting(key: KeyRecord['key']): boolean {
    const fronts = this.names.flatMap((name) => [...this.parts.reader.queue(this.entryId.space, name, 1)]);
    return fronts.some(({ record, holding }) => !holding && record.key === key);
  }

  private get names(): readonly string[] {
    return [this.entryId.name, ...(this.request.otherNames ?? []).map(bytesOfText)];
  }

  /** Null unless the request is traced and has waited for a holder. */
  private waitedFor(own: KeyRecord, isWaiting: boolean): Traced | null {
    if (this.request.traceparent === undefined) return null;
    const { reader } = this.parts;
    // A plain lock that was granted at once has no time of its grant, which saves the search.
    if (!isWaiting && (reader.queueKeyDetails(own.key)?.grantedAtMs ?? null) === null) return null;
    const waitedFor = blockersOf(this.parts, this.names, own.createRevision, isWaiting);
    return waitedFor.length === 0 ? null : { waitedFor };
  }

  private blockedBy(holder: Pick<QueueEntryInfo, 'leaseId' | 'record'>): Traced | null {
    if (this.request.traceparent === undefined) return null;
    return { waitedFor: [blockerOf(this.parts, holder)] };
  }

  private grant(record: KeyRecord): void {
    this.finish();
    const { revision } = this.parts.reader;
    const fencingToken = record.createRevision;
    const traced = this.waitedFor(record, false);
    const { holdId } = this.request;
    // The client counts a hold's time from its own request, so the leader is not asked.
    if (holdId === record.leaseId)
      return this.reply.granted({ revision, fencingToken, remainingMs: 0, holdId, ...traced });
    const granted = (remainingMs: number): void => {
      const result = { revision, fencingToken, remainingMs };
      this.reply.granted(traced === null ? result : { ...result, ...traced });
    };
    const remainingMs = this.parts.remainingMs(this.entryId.leaseId);
    if (typeof remainingMs === 'number') granted(remainingMs);
    else void remainingMs.then(granted);
  }

  /**
   * The error for a queue entry that has disappeared. An earlier request of the lease may have removed it, via a node
   * that was cut off until now. Acquiring again creates a new entry, but that is left to the client: it may be gone,
   * and an entry created on its behalf would be granted a lock that no one knows of.
   */
  private entryRemovedError(): ErrorBody {
    if (this.parts.reader.lease(this.entryId.leaseId) === null)
      return errorBody('LEASE_NOT_FOUND', 'the lease has ended');
    const body = errorBody('LOCK_NOT_HELD', 'the queue entry was removed; acquire again to keep waiting');
    return { ...body, retry: 'safe' };
  }

  private finish(): void {
    this.phase = 'answered';
    this.timer?.cancel();
    this.timer = null;
    this.parts.waiters.remove(this);
  }
}

function permitsMismatch({ name, permits: requested }: AcquireRequest, permits: number | null): ErrorBody {
  const message = `semaphore ${JSON.stringify(name)} is in use with ${permits} permits, not ${requested}; the count can change once it has no holders or waiters`;
  return errorBody('PERMITS_MISMATCH', message, { permits, requested });
}

function deadlock(cycle: readonly string[]): ErrorBody {
  const path = [cycle.at(-1), ...cycle].map((name) => JSON.stringify(name)).join(' -> ');
  return errorBody('DEADLOCK', `deadlock: waiting would close the cycle ${path}; release the locks held and retry`, {
    cycle,
  });
}
