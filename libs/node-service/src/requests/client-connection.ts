import {
  errorBody,
  MAX_PENDING_REQUESTS_PER_CONNECTION,
  MAX_WATCHES_PER_CONNECTION,
  parseRequest,
  InvalidRequest,
  type ClientRequest,
  type ClientResult,
  type ErrorBody,
  type ParsedFrame,
  type RequestLimits,
  type RequestOf,
  type ResultOf,
  type ResponseFrame,
} from '@latchkey/contracts';
import type { Scheduler, Steps } from '@latchkey/scheduler';
import { leaseId, type StateReader } from '@latchkey/state-machine';
import type { AnswerSink, IdentifiedRequest, RequestExecutor } from './request-executor.js';
import type { RequestOrigin } from './request-origin.js';
import type { Acquisition } from '../locks/acquisition.js';
import { MAX_WATCH_MESSAGE_BYTES, type SharedMessage } from '../watch/shared-message.js';
import type { Watch, WatchSink } from '../watch/watch.js';
import type { WatchOpener } from '../watch/watch-opener.js';
import { answerBytes, refusalBytes } from './answer-bytes.js';
import type { EvictionWatch, EvictionWatches } from '../locks/eviction-watches.js';
import type { AccessControl } from '../auth/access-control.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';
import type { LoadGate } from '../leases/early-renewals/load-gate.js';
import type { ConnectionSlot } from '../limits/connection-slots.js';
import { isEssential, isProbe } from '../limits/request-rates.js';
import type { RolloutWatch, RolloutWatches } from '../config/rollouts/rollout-watches.js';
import { PAUSE_WATCHES_BYTES, UnreadOutput } from '../call/unread-output.js';
import { throwIfDenied } from '../auth/denials.js';
import type { HoldWatches } from '../locks/hold-watches.js';
import { keepAliveBody } from '../wire/failures.js';
import { needsOfRequest } from './handlers.js';

type Response = ResponseFrame[number];

/** The transport below one connection. */
export interface ClientLink {
  /** Bytes handed over that the client has not taken yet. */
  readonly unsentBytes: number;
  /** Whether even a message that is shared takes memory of its own on this link, as under TLS. */
  readonly copiesMessages?: boolean;
  /** See `WatchSink.prepare`. */
  prepare?(message: SharedMessage): Steps;
  /** Calls `flush` after pending promise callbacks, so that their responses share a frame. */
  scheduleFlush(flush: () => void): void;
  /** Bytes that the message takes on this link. */
  sizeOf(message: SharedMessage): number;
  sendResponses(responses: ResponseFrame): void;
  /** Sends a response that has too many keys to encode at once. */
  sendLease?(id: number, lease: ResultOf<'leaseInfo'>): Steps;
  sendWatch(entries: readonly (readonly [watchId: number, message: SharedMessage])[]): void;
}

export type ConnectionParts = {
  readonly access: Pick<AccessControl, 'admit' | 'requestDenial'>;
  readonly reader: Pick<StateReader, 'lease'>;
  readonly executor: RequestExecutor;
  readonly watches: WatchOpener;
  readonly evictions: EvictionWatches;
  readonly holds: HoldWatches;
  readonly rollouts: RolloutWatches;
  readonly limits: RequestLimits;
  readonly scheduler: Scheduler;
  readonly gate?: LoadGate;
};

/**
 * Waiting acquires have their own limit. A client may wait for hours, and must still be able to release a lock or
 * cancel a wait.
 */
const MAX_WAITING_ACQUIRES = MAX_PENDING_REQUESTS_PER_CONNECTION;
/**
 * Gathered responses are sent at this size without waiting for the end of the turn, because one frame with all of them
 * could take any amount of memory.
 */
const MAX_GATHERED_ANSWER_BYTES = 4 * 1024 * 1024;
/** The size limit of one response. No client could receive more. */
const MAX_ANSWER_BYTES = 32 * 1024 * 1024;
const MAX_KEYS_AT_ONCE = 10_000;
const NO_RESULT = {};

/**
 * Serves the requests of one client connection. The responses that become ready in one turn of the event loop share a
 * frame.
 */
export class ClientConnection implements AnswerSink, WatchSink {
  readonly wantsOnlyNews = true;
  readonly unread: UnreadOutput = new UnreadOutput(
    () => this.gatheredAnswerBytes + this.encodingBytes + this.link.unsentBytes,
  );
  /** The pending acquires by request id. A value is null until the executor has taken the request. */
  private readonly waiting = new Map<number, Acquisition | null>();
  private readonly watches = new Map<number, Watch | 'opening'>();
  private evictionWatch: EvictionWatch | null = null;
  private rolloutWatch: RolloutWatch | null = null;
  private responses: Response[] = [];
  private watchEntries: (readonly [number, SharedMessage])[] = [];
  private gatheredWatchBytes = 0;
  private encodingBytes = 0;
  private gatheredAnswerBytes = 0;
  private pendingCount = 0;
  private isFlushScheduled = false;
  private isClosed = false;

  constructor(
    private readonly parts: ConnectionParts,
    private readonly link: ClientLink,
    private readonly principal: Principal = ANONYMOUS,
    private readonly slot?: Pick<ConnectionSlot, 'admit'>,
  ) {}

  get isWritable(): boolean {
    return this.gatheredWatchBytes + this.link.unsentBytes < PAUSE_WATCHES_BYTES;
  }

  get copiedBytes(): number | undefined {
    return this.link.copiesMessages === true ? this.gatheredWatchBytes + this.link.unsentBytes : undefined;
  }

  get maxMessageBytes(): number {
    return MAX_WATCH_MESSAGE_BYTES;
  }

  /** Takes the requests of one frame. Each gets one response, now or later, as long as the connection lasts. */
  receive(frame: ParsedFrame): void {
    const { gate, reader } = this.parts;
    const executable: IdentifiedRequest[] = [];
    for (const [id, value] of frame.requests) {
      this.pendingCount += 1;
      // Before validation, so that a refusal costs little.
      const op: unknown = Object(value).op;
      const refusal = gate?.refusal(id, op) ?? this.slot?.admit(isEssential(op), isProbe(value, reader)) ?? null;
      if (refusal !== null) {
        this.fail(id, refusal);
        continue;
      }
      const request = value instanceof InvalidRequest ? value : parseRequest(value, this.parts.limits);
      if (request instanceof InvalidRequest) this.fail(id, request.body);
      else if (request.op === 'acquire' && this.waiting.size >= MAX_WAITING_ACQUIRES)
        this.fail(id, errorBody('OVERLOADED', `more than ${MAX_WAITING_ACQUIRES} waiting acquires on one connection`));
      else if (this.pendingCount - this.waiting.size > MAX_PENDING_REQUESTS_PER_CONNECTION)
        this.fail(
          id,
          errorBody(
            'OVERLOADED',
            `more than ${MAX_PENDING_REQUESTS_PER_CONNECTION} pending requests on one connection`,
          ),
        );
      else if (request.op === 'cancel') this.cancel(id, request.request);
      else if (request.op === 'watch') void this.watch(id, request);
      else if (request.op === 'watchEvictions') void this.watchEvictions(id, request.lease);
      else if (request.op === 'watchRollouts') void this.watchRollouts(id, request);
      else if (request.op === 'watchHold') void this.watchHold(id, request);
      else if (request.op === 'unwatch') this.unwatch(id, request.watchId);
      else {
        if (request.op === 'acquire') this.waiting.set(id, null);
        executable.push({ id, request });
      }
    }
    if (executable.length > 0) this.parts.executor.execute(executable, originOf(frame), this, this.principal);
  }

  succeed(id: number, result: ClientResult): void {
    const byteCount = answerBytes(result);
    if (byteCount > MAX_ANSWER_BYTES)
      return this.fail(
        id,
        errorBody('OUTCOME_UNKNOWN', `the response exceeds the limit of ${MAX_ANSWER_BYTES} bytes; request less data`),
      );
    const steps =
      'keys' in result && result.keys.length > MAX_KEYS_AT_ONCE ? this.link.sendLease?.(id, result) : undefined;
    if (steps === undefined) this.respond([id, 1, result], byteCount);
    else {
      this.encodingBytes += byteCount;
      void this.parts.scheduler.run(this.respondInSteps(steps, byteCount));
    }
  }

  fail(id: number, error: ErrorBody): void {
    this.respond([id, 0, error], refusalBytes(error));
  }

  waits(id: number, acquisition: Acquisition): void {
    this.waiting.set(id, acquisition);
  }

  *prepare(message: SharedMessage): Steps {
    if (this.link.prepare !== undefined) yield* this.link.prepare(message);
  }

  deliver(watch: Pick<Watch, 'id'>, message: SharedMessage): void {
    if (this.isClosed) return;
    this.gatheredWatchBytes += this.link.sizeOf(message);
    this.watchEntries.push([watch.id, message]);
    if (message.content.type === 'ended') this.watches.delete(watch.id);
    this.scheduleFlush();
  }

  /** The connection is gone. Queue entries stay: the client asks again elsewhere, or they end with its lease. */
  close(): void {
    this.isClosed = true;
    for (const acquisition of this.waiting.values()) acquisition?.abandon();
    for (const watch of this.watches.values()) if (watch !== 'opening') this.parts.watches.close(watch);
    if (this.evictionWatch !== null) this.parts.evictions.close(this.evictionWatch);
    if (this.rolloutWatch !== null) this.parts.rollouts.close(this.rolloutWatch);
    this.parts.holds.closeAll(this);
    this.waiting.clear();
    this.watches.clear();
    this.responses = [];
    this.watchEntries = [];
  }

  private cancel(id: number, requestId: number): void {
    this.waiting.get(requestId)?.cancel();
    this.succeed(id, NO_RESULT);
  }

  private async watch(id: number, request: RequestOf<'watch'>): Promise<void> {
    if (this.watches.size >= MAX_WATCHES_PER_CONNECTION)
      return this.fail(id, errorBody('TOO_MANY', `more than ${MAX_WATCHES_PER_CONNECTION} watches on one connection`));
    if (this.watches.has(id))
      return this.fail(id, errorBody('INVALID_ARGUMENT', 'id: this watch exists', { field: 'id' }));
    this.watches.set(id, 'opening');
    const opening = await this.parts.watches.prepare(request, this.principal);
    // The client may have disconnected, or cancelled the watch, while the leader was asked.
    if (this.isClosed || this.watches.get(id) !== 'opening') return;
    if ('error' in opening) {
      this.watches.delete(id);
      return this.fail(id, opening.error);
    }
    this.succeed(id, { watchId: id, revision: opening.revision });
    const watch = opening.open(id, this);
    if (!watch.isOver) this.watches.set(id, watch);
  }

  private async watchEvictions(id: number, lease: string): Promise<void> {
    const { access } = this.parts;
    const request = { op: 'watchEvictions', lease } as const;
    const decision = access.admit(this.principal, request, needsOfRequest);
    const denial = decision === null ? null : await decision;
    if (denial !== null) return this.fail(id, denial);
    // A lease may have a million keys, and a frame a thousand such requests.
    const { scheduler } = this.parts;
    scheduler.admit(0, () => scheduler.timed(() => this.openEvictions(id, request)));
  }

  private openEvictions(id: number, request: { readonly op: 'watchEvictions'; readonly lease: string }): void {
    const { access } = this.parts;
    if (this.isClosed || this.unread.refusal !== null)
      return this.fail(id, errorBody('OVERLOADED', 'response buffer full; retry later'));
    if (this.evictionWatch !== null) this.parts.evictions.close(this.evictionWatch);
    this.evictionWatch = {
      leaseId: leaseId(request.lease),
      deliver: (message) => this.deliver({ id }, message),
      denial: () => access.requestDenial(this.principal, request, needsOfRequest),
    };
    this.succeed(id, this.parts.evictions.open(this.evictionWatch));
  }

  private async watchRollouts(id: number, request: ClientRequest<'watchRollouts'>): Promise<void> {
    const { access, rollouts } = this.parts;
    const decision = access.admit(this.principal, request, needsOfRequest);
    const denial = decision === null ? null : await decision;
    if (denial !== null || this.isClosed) return this.fail(id, denial ?? errorBody('CANCELLED', 'connection closed'));
    if (this.rolloutWatch !== null) rollouts.close(this.rolloutWatch);
    this.rolloutWatch = { leaseId: leaseId(request.lease), deliver: (message) => this.deliver({ id }, message) };
    this.succeed(id, rollouts.open(this.rolloutWatch));
  }

  private async watchHold(id: number, request: ClientRequest<'watchHold'>): Promise<void> {
    const { access, holds } = this.parts;
    const holdId = leaseId(request.id);
    try {
      throwIfDenied(await access.admit(this.principal, request, needsOfRequest));
      await holds.catchUp(holdId);
      if (this.isClosed) return;
      const deliver = (message: SharedMessage): void => this.deliver({ id }, message);
      this.succeed(
        id,
        holds.open(this, holdId, {
          deliver,
          denial: () => access.requestDenial(this.principal, request, needsOfRequest),
        }),
      );
    } catch (error) {
      this.fail(id, keepAliveBody(error));
    }
  }

  private unwatch(id: number, watchId: number): void {
    const watch = this.watches.get(watchId);
    this.watches.delete(watchId);
    if (watch === 'opening') this.fail(watchId, errorBody('CANCELLED', 'the watch was cancelled before it opened'));
    else if (watch !== undefined) this.parts.watches.close(watch);
    this.succeed(id, NO_RESULT);
  }

  private *respondInSteps(send: Steps, byteCount: number): Steps {
    yield* send;
    this.encodingBytes -= byteCount;
    this.pendingCount -= 1;
  }

  private respond(response: Response, byteCount: number): void {
    this.pendingCount -= 1;
    if (this.waiting.size > 0) this.waiting.delete(response[0]);
    if (this.isClosed) return;
    this.responses.push(response);
    this.gatheredAnswerBytes += byteCount;
    if (this.gatheredAnswerBytes > MAX_GATHERED_ANSWER_BYTES) this.sendResponses();
    else this.scheduleFlush();
  }

  private scheduleFlush(): void {
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.link.scheduleFlush(this.flush);
  }

  private readonly flush = (): void => {
    this.isFlushScheduled = false;
    if (this.isClosed) return;
    if (this.responses.length > 0) this.sendResponses();
    const { watchEntries } = this;
    if (watchEntries.length === 0) return;
    this.watchEntries = [];
    this.gatheredWatchBytes = 0;
    this.link.sendWatch(watchEntries);
  };

  private sendResponses(): void {
    const { responses } = this;
    this.responses = [];
    this.gatheredAnswerBytes = 0;
    this.link.sendResponses(responses);
  }
}

function originOf({ session, acknowledgedThrough }: ParsedFrame): RequestOrigin {
  return session === null ? { type: 'none' } : { type: 'session', leaseId: leaseId(session), acknowledgedThrough };
}
