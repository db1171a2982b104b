import type { ClientRequest, ErrorBody, ResponseFrame, ResultOf } from '@latchkey/contracts';
import {
  ClientClosedError,
  type LatchkeyError,
  SessionLostError,
  UnavailableError,
  errorFromBody,
} from '../errors/latchkey-error.js';
import { decideOnRefusal, unknownAfterRefusal } from './answer-decision.js';
import { DelayedRetries } from './delayed-retries.js';
import { DeadlineSweep } from './deadline-sweep.js';
import { FollowUps } from './follow-ups.js';
import { buildFrames } from './frame-builder.js';
import { IdWindow } from './id-window.js';
import { LargeRequests } from './large-requests.js';
import { isOutsideWindow, needsLeader, SERVICE_PROBE } from './operation-traits.js';
import { dueMsOf, missedTurnError, newPendingRequest, type PendingRequest } from './pending-request.js';
import { abandonmentError, byRank, cancelledError, isUnexecuted, isWrite, refusalError } from './pending-request.js';
import type { PipelineParts } from './pipeline-parts.js';
import { isFullFor, MAX_ID_WINDOW, tooManyPending } from './request-limits.js';
import type { Call, CallOptions, ExactRequest, RequestPort } from './request-port.js';
import { UnansweredRequests } from './unanswered-requests.js';
import { UnavailableStreak } from './unavailable-streak.js';
import { WriteHolds } from './write-holds.js';
import { WriteOrder } from './write-order.js';

const NO_OPTIONS: CallOptions = {};

/**
 * Handles all requests of one client: it assigns ids, groups requests into frames, matches responses, resends after a
 * lost connection and enforces deadlines. A request keeps its id for life, so a repeat on any node takes effect once
 * (FAILURE-MODES 38).
 */
export class RequestPipeline implements RequestPort {
  readonly requestTimeoutMs: number;
  /** Successful responses that needed a leader. */
  servedCount = 0;
  /** Why the connected node last refused a request, unless it has served one since. */
  lastRefusal: string | undefined;
  readonly order = new WriteOrder();
  readonly #pending = new UnansweredRequests();
  /** The requests to send, in the order of the calls. */
  #outbox: PendingRequest[] = [];
  /** Whether a request in the outbox may be sent despite a full window. If not, the long remainder is not scanned. */
  #looksBeyondWindow = false;
  readonly #delayed: DelayedRetries;
  readonly #followUps = new FollowUps();
  readonly #holds = new WriteHolds(() => this.#scheduleFlush());
  readonly #ids = new IdWindow(this.#pending, this.order.awaitsEarlier);
  #session: string | null = null;
  #connected = false;
  #flushDeferred = false;
  readonly #unavailable: UnavailableStreak;
  /** What new requests fail with. */
  #refusal: LatchkeyError | null = null;
  #closed = false;
  readonly #deadlines: DeadlineSweep;
  readonly #large: LargeRequests;

  constructor(private readonly parts: PipelineParts) {
    this.requestTimeoutMs = parts.requestTimeoutMs;
    this.#unavailable = new UnavailableStreak(parts);
    this.#delayed = new DelayedRetries(parts.clock, parts.random, () => this.#retryDelayed());
    this.#deadlines = new DeadlineSweep(parts.clock, (nowMs) => this.#expire(nowMs));
    const probe = (deadlineMs: number): Promise<unknown> => this.call(SERVICE_PROBE, { deadlineMs });
    this.#large = new LargeRequests(parts, this.#pending, () => this.#scheduleFlush(), probe);
  }

  /** Whether any request is waiting for a response. */
  get awaitsAnswers(): boolean {
    return this.#pending.size > 0;
  }

  /** Whether any of them has been sent on this connection. */
  get hasInFlight(): boolean {
    return this.#pending.all().some(({ sent }) => sent);
  }

  call<Request extends ClientRequest>(
    request: ExactRequest<Request>,
    options: CallOptions = NO_OPTIONS,
  ): Promise<ResultOf<Request['op']>> {
    return new Promise((resolve, reject) => {
      this.#enqueue(request, options, resolve, reject);
    });
  }

  submit<Request extends ClientRequest>(
    request: ExactRequest<Request>,
    options: CallOptions = NO_OPTIONS,
  ): Call<ResultOf<Request['op']>> {
    let pending: PendingRequest | null = null;
    const result = new Promise<ResultOf<Request['op']>>((resolve, reject) => {
      pending = this.#enqueue(request, options, resolve, reject);
    });
    // Assigned by the executor, which has run; the compiler cannot see that.
    const made = pending as PendingRequest | null;
    return { id: made?.id ?? 0, result, cancel: () => made !== null && this.#cancel(made) };
  }

  /** Keeps all unsent writes back, or only those that are made from now on, until the returned function is called. */
  holdWrites(which: 'all' | 'later'): () => void {
    return this.#holds.add(which === 'all' ? 0 : this.#ids.lastId);
  }

  connected(): void {
    this.#connected = true;
    this.order.connected();
    this.lastRefusal = undefined;
    this.#unavailable.end();
    this.#retryDelayed();
  }

  /** Everything unanswered will be sent again, with the same ids. */
  disconnected(): void {
    this.#connected = false;
    const again: PendingRequest[] = [];
    for (const pending of this.#pending.all()) {
      if (pending.sent) {
        pending.maybeDone = true;
        this.#large.failed(pending);
      }
      pending.sent = false;
      if (pending.kind === 'connection') this.#fail(pending, new UnavailableError('the connection was lost'));
      else if (pending.cancelled) this.#fail(pending, cancelledError());
      else again.push(pending);
    }
    this.#delayed.take();
    this.#outbox = again.sort(byRank);
    this.#looksBeyondWindow = true;
  }

  /** Writes are sent under this session from now on; null = they wait for the next one. */
  setSession(session: string | null): void {
    this.#session = session;
    this.#scheduleFlush();
  }

  /** Ends a session for this client, and fails the requests that only make sense under it. */
  endSession(session: string, error: SessionLostError): void {
    if (this.#session === session) this.#session = null;
    for (const pending of this.#pending.all()) {
      if (pending.kind === 'leaseWrite' && pending.session === session) this.#fail(pending, error);
    }
    for (const pending of this.#followUps.takeOfSession(session)) pending.reject(error);
  }

  /** Fails the writes that wait for a session, when none can be granted for now. */
  refuseWaitingWrites(error: LatchkeyError): void {
    for (const pending of this.#pending.all())
      if (isWrite(pending) && pending.session === null) this.#fail(pending, error);
  }

  /** Fails every request, present and future, until it is called with null. */
  refuseAll(error: LatchkeyError | null): void {
    this.#refusal = error;
    if (error !== null) for (const pending of this.#pending.all()) this.#fail(pending, refusalError(pending, error));
  }

  responses(frame: ResponseFrame): void {
    let endsTurn = false;
    for (const [id, ok, payload] of frame) {
      const pending = this.#pending.get(id);
      if (pending === undefined) continue;
      const takesTurns = this.order.takesTurns(pending);
      if (ok === 1) {
        if (needsLeader(pending)) {
          this.servedCount += 1;
          this.lastRefusal = undefined;
          this.#unavailable.end();
        }
        this.#delayed.succeeded();
        this.#pending.delete(pending);
        this.order.remove(pending);
        pending.resolve(payload);
      } else if (pending.sent) {
        this.#refused(pending, payload);
      }
      endsTurn ||= takesTurns && !this.#pending.has(pending.id);
    }
    if (endsTurn) this.order.restartTimeouts(this.parts.clock.nowMs() + this.requestTimeoutMs);
    if (this.#outbox.length > 0 || this.#followUps.size > 0) this.#scheduleFlush();
  }

  /** Settles everything. */
  close(): void {
    this.#closed = true;
    this.#deadlines.stop();
    this.#large.stop();
    this.#delayed.take();
    this.#connected = false;
    const unanswered = [...this.#pending.all(), ...this.#followUps.takeAll()];
    this.#pending.clear();
    this.#outbox = [];
    for (const pending of unanswered) {
      const unknown = isWrite(pending) && (pending.sent || pending.maybeDone);
      pending.reject(unknown ? abandonmentError(pending, 'the client was closed') : new ClientClosedError());
    }
  }

  #enqueue(
    request: ClientRequest,
    options: CallOptions,
    resolve: PendingRequest['resolve'],
    reject: PendingRequest['reject'],
  ): PendingRequest | null {
    if (this.#closed || this.#refusal !== null || isFullFor(request, this.#pending.size + this.#followUps.size)) {
      reject(this.#closed ? new ClientClosedError() : (this.#refusal ?? tooManyPending()));
      return null;
    }
    const deadlineMs = options.deadlineMs ?? this.parts.clock.nowMs() + this.requestTimeoutMs;
    const pending = newPendingRequest(request, options, { deadlineMs, resolve, reject });
    if (pending.kind === 'sessionWrite') this.parts.sessionNeeded?.();
    if (options.afterAllEarlier === true) {
      this.#ids.settleThrough(this.#ids.lastId);
      this.#followUps.add({ pending, after: this.#ids.lastId });
    } else this.#admit(pending);
    this.#scheduleFlush();
    return pending;
  }

  #admit(pending: PendingRequest): void {
    this.#ids.add(pending);
    pending.rank ||= pending.id;
    this.#outbox.push(pending);
    if (isOutsideWindow(pending.request)) this.#looksBeyondWindow = true;
    this.#deadlines.add(pending.deadlineMs);
    this.#large.added(pending);
    this.order.add(pending);
  }

  #cancel(pending: PendingRequest): void {
    if (pending.cancelled || !this.#pending.has(pending.id)) return;
    pending.cancelled = true;
    if (pending.sent) {
      // Best effort: when the connection dies first, `disconnected` ends the request.
      this.call({ op: 'cancel', request: pending.id }).catch(() => undefined);
    } else {
      this.#fail(pending, cancelledError());
      this.#scheduleFlush();
    }
  }

  #refused(pending: PendingRequest, body: ErrorBody): void {
    const decision = this.order.isRefusedForOrder(body) ? 'retry' : decideOnRefusal(pending, body);
    pending.sent = false;
    pending.lastError = body;
    switch (decision) {
      case 'retry':
        this.lastRefusal = body.message;
        if (body.code === 'INTERNAL') pending.internalErrors += 1;
        if (body.retry === 'onlyIfIdempotent') pending.maybeDone = true;
        if (body.code === 'UNAVAILABLE') this.#unavailable.note(body.message);
        if (body.code !== 'TOO_MANY') this.#large.failed(pending);
        else if (pending.request === SERVICE_PROBE) this.#large.stopHolding();
        if (body.code === 'TOO_MANY') this.#ids.settleThrough(pending.id - 1);
        // The node has as many lock waiters as it allows, maybe for hours, and this request would keep all others out
        // of the window. It gets a new id only once this one is acknowledged. Otherwise a copy that is still in flight
        // could take the lock a second time, unnoticed.
        if (body.code === 'OVERLOADED' && pending.request.op === 'acquire') this.#ids.settleThrough(pending.id);
        this.#delayed.add(pending);
        return;
      case 'retryUnderNewSession': {
        const refused = pending.session;
        pending.session = null;
        this.#outbox.push(pending);
        this.#outbox.sort(byRank);
        if (refused !== null) this.parts.sessionRefused(refused);
        return;
      }
      case 'retryUnderNewId':
        this.#ids.renumber(pending);
        pending.rank = pending.id;
        this.#outbox.push(pending);
        return;
      case 'outcomeUnknown':
        this.#fail(pending, unknownAfterRefusal(pending, body));
        break;
      case 'sessionLost':
        this.#fail(pending, new SessionLostError(body.message, { details: body.details }));
        break;
      case 'fail':
        this.#fail(pending, errorFromBody(body));
        return;
    }
    if (body.code === 'SESSION_NOT_FOUND' && pending.session !== null) this.parts.sessionRefused(pending.session);
  }

  #fail(pending: PendingRequest, error: unknown): void {
    this.#pending.delete(pending);
    this.order.remove(pending);
    pending.reject(error);
  }

  #retryDelayed(): void {
    const delayed = this.#delayed.takeDue();
    if (delayed.length > 0) {
      this.#outbox = [...delayed, ...this.#outbox].sort(byRank);
      this.#looksBeyondWindow = true;
    }
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#flushDeferred || !this.#connected) return;
    this.#flushDeferred = true;
    this.parts.clock.defer(this.#flush);
  }

  readonly #flush = (): void => {
    this.#flushDeferred = false;
    const outbox = this.#outbox;
    if (!this.#connected || (outbox.length === 0 && this.#followUps.size === 0)) return;
    if (this.#large.awaitLeader()) return;
    const isHeld = this.#large.hold();
    const acknowledgedThrough = this.#ids.advance();
    if (this.#followUps.size > 0) for (const due of this.#followUps.takeDue(acknowledgedThrough)) this.#admit(due);
    const windowEnd = acknowledgedThrough + MAX_ID_WINDOW;
    const ready: PendingRequest[] = [];
    const kept: PendingRequest[] = [];
    let next = 0;
    for (; next < outbox.length; next += 1) {
      const pending = outbox[next];
      if (pending === undefined || !this.#pending.has(pending.id)) continue;
      const isBeyondWindow = pending.rank > windowEnd;
      if (isBeyondWindow && !this.#looksBeyondWindow) break;
      const mayLeave = (!isBeyondWindow || isOutsideWindow(pending.request)) && isHeld?.(pending) !== true;
      if (mayLeave && !this.#holds.covers(pending) && this.#makeReady(pending)) ready.push(pending);
      else kept.push(pending);
    }
    this.#looksBeyondWindow &&= isHeld !== null;
    this.#outbox = next < outbox.length ? [...kept, ...outbox.slice(next)] : kept;
    for (const frame of buildFrames(acknowledgedThrough, ready, this.order.toSend)) this.parts.send(frame);
  };

  /** Marks as sent; false while it has to wait for a session, an earlier write or a new id. */
  #makeReady(pending: PendingRequest): boolean {
    if (this.order.mustWait(pending, this.#session)) return false;
    if (pending.kind === 'sessionWrite' && pending.session === null) {
      if (this.#session === null) return false;
      pending.session = this.#session;
    }
    if (!this.#ids.renew(pending)) return false;
    if (pending.refresh !== null) pending.request = pending.refresh(this.parts.clock.nowMs());
    pending.sent = true;
    return true;
  }

  #expire(nowMs: number): number {
    let earliestMs = Number.POSITIVE_INFINITY;
    const isLinkBusy = this.parts.isLinkBusy?.() === true;
    const overdue = new Map<PendingRequest, Error>();
    for (const pending of this.#pending.all()) {
      const dueMs = dueMsOf(pending, nowMs, isLinkBusy);
      if (dueMs <= nowMs) overdue.set(pending, this.#timeoutError(pending));
      else if (dueMs < earliestMs) earliestMs = dueMs;
    }
    // Only now, because an error depends on the writes before it.
    for (const [pending, error] of overdue) this.#fail(pending, error);
    // The expired requests no longer occupy the window.
    this.#scheduleFlush();
    return earliestMs;
  }

  #timeoutError(pending: PendingRequest): Error {
    if (this.#connected && isUnexecuted(pending) && this.order.awaitsTurn(pending)) return missedTurnError(pending);
    return abandonmentError(pending, 'its deadline passed', this.parts.whyUnanswered?.());
  }
}
