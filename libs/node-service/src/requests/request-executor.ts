import { errorBody, type ClientRequest, type ClientResult, type ErrorBody, type RequestOf } from '@latchkey/contracts';
import type { ProposeOptions } from '@latchkey/replica';
import { andThen, schedulerOf } from '@latchkey/scheduler';
import {
  leaseId,
  leaseNeed,
  MAX_LEASES,
  needsOfCommand,
  type Command,
  type CommandOrigin,
  type LeaseId,
  type Need,
  type Outcome,
  type RefusalCode,
} from '@latchkey/state-machine';
import { Acquisition, type AcquisitionParts } from '../locks/acquisition.js';
import { remainingSince } from '../handlers/lease-handlers.js';
import type { RandomSource } from '../ports/random.js';
import type { HandlerParts } from '../handlers/handler.js';
import { leaseIdOfKey, randomLeaseId } from '../leases/new-lease-id.js';
import type { BatchResult } from '../cluster/log/proposer.js';
import { answerOf, commandOf, handlerOf, isHandledBy, needsOfRequest, type RequestWith } from './handlers.js';
import { TOO_MANY_LEASES } from '../wire/wire-error.js';
import { quotaExceeded } from '../cluster/store/quota-alarm.js';
import type { AccessControl } from '../auth/access-control.js';
import { throwIfDenied } from '../auth/denials.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';
import type { EarlyRenewals } from '../leases/early-renewals/early-renewals.js';
import { LOADING } from '../leases/early-renewals/load-gate.js';
import type { IdentityQuotas } from '../limits/identity-quotas.js';
import { ReadRequests } from './read-requests.js';
import { commandOrigin, needsOfOrigin, type RequestOrigin } from './request-origin.js';
import type { ReadSink } from '../call/read-sink.js';
import { Review } from '../config/planner/review.js';
import type { ValidatingProposer } from '../config/commit/validating-proposer.js';
import type { AfterEarlier, DependentWrites } from '../config/write-check/dependent-writes.js';
import { isQuestionId } from '../config/readers/questions.js';
import { rejectingMasks } from '../config/secrets/masked-readers.js';
import { endOfBatch } from '../cluster/log/batch-weight.js';
import { bodyOf, keepAliveBody, leaseNotFound } from '../wire/failures.js';

/** Receives the response to each request of a frame, exactly once. */
export interface AnswerSink extends ReadSink {
  /** Called when a request waits for a lock. A sink that may cancel it keeps the handle until the response. */
  waits(id: number, acquisition: Acquisition): void;
}

export type IdentifiedRequest = { readonly id: number; readonly request: ClientRequest };
type Identified<Request> = { readonly id: number; readonly request: Request };
/** The sender of a frame, and where its responses go. */
type Caller = { readonly origin: RequestOrigin; readonly sink: AnswerSink; readonly principal: Principal };
type WriteRequest = RequestWith<'toCommand'>;
type Renewal = Extract<ClientRequest, { readonly op: 'leaseKeepAlive' | 'leaseRetime' }>;
type LeaseGranted = Extract<Outcome, { readonly type: 'leaseGranted' }>;
type Prepared = {
  readonly id: number;
  readonly request: WriteRequest;
  readonly command: Command;
  readonly acquisition: Acquisition | null;
  /** The review of a write of settings; null for other writes. */
  readonly review: Review | null;
};

export type ExecutorParts = HandlerParts & {
  readonly proposer: Pick<ValidatingProposer, 'propose' | 'isGated'>;
  readonly dependent: Pick<DependentWrites, 'inParts'>;
  readonly access: AccessControl;
  readonly quotas?: Pick<IdentityQuotas, 'reserve' | 'settle'>;
  readonly early?: Pick<EarlyRenewals, 'loading' | 'renew' | 'extend'>;
  readonly acquisitions: AcquisitionParts;
  readonly random: RandomSource;
};

/**
 * Carries out the requests of one frame, which have passed validation. All writes become one batch, all linearizable
 * reads share one read barrier: the work per request stays small.
 */
export class RequestExecutor {
  private readonly reads: ReadRequests;

  constructor(private readonly parts: ExecutorParts) {
    this.reads = new ReadRequests(parts);
  }

  execute(
    requests: readonly IdentifiedRequest[],
    origin: RequestOrigin,
    sink: AnswerSink,
    principal: Principal = ANONYMOUS,
  ): void {
    const { access } = this.parts;
    const caller = { origin, sink, principal };
    const [first] = requests;
    // The id of such a lease derives from the identity, which a lagging node does not know yet.
    const needsIdentity = origin.type === 'idempotencyKey' && first?.request.op === 'leaseGrant';
    if (!needsIdentity || principal === ANONYMOUS || access.identityOf(principal) !== null)
      return this.dispatch(requests, caller);
    void access
      .confirm(principal, [])
      .then((denial) => (denial === null ? this.dispatch(requests, caller) : sink.fail(first.id, denial)));
  }

  private dispatch(requests: readonly IdentifiedRequest[], caller: Caller): void {
    const { access } = this.parts;
    const { origin, sink, principal } = caller;
    const newLeaseId = (): LeaseId =>
      origin.type === 'idempotencyKey'
        ? leaseIdOfKey(origin.idempotencyKey, access.identityOf(principal))
        : randomLeaseId(this.parts.random);
    const isSessionDenied = access.isEnabled && access.denial(principal, needsOfOrigin(origin)) !== null;
    const writes: Prepared[] = [];
    const reads: Identified<RequestWith<'read'>>[] = [];
    for (const { id, request } of requests) {
      if (this.parts.early?.loading && (request.op === 'leaseKeepAlive' || request.op === 'leaseRetime'))
        this.renewEarly({ id, request }, caller, this.parts.early);
      else if (request.op === 'rolloutReport' && isQuestionId(request.id))
        answerWith(this.takeAnswer(rejectingMasks(request), principal), id, sink, bodyOf);
      else if (isHandledBy('toCommand', request)) {
        const write = this.prepare({ id, request }, newLeaseId, caller);
        const refusal = this.parts.quotas?.reserve(principal, write.command) ?? null;
        if (refusal !== null) sink.fail(id, refusal);
        else if (isSessionDenied || (access.isEnabled && access.denial(principal, needsOfCommand(write.command))))
          void this.writeIfConfirmed(write, caller);
        // In a batch of its own, so that its refusal does not fail the other writes of the frame.
        else if (this.parts.proposer.isGated(write.command)) void this.write([write], caller);
        else writes.push(write);
      } else if (isHandledBy('read', request)) reads.push({ id, request });
      else if (isHandledBy('run', request)) answerWith(this.run({ id, request }, caller), id, sink, bodyOf);
      else if (isHandledBy('respond', request)) this.respond({ id, request }, caller);
      else
        sink.fail(id, errorBody('INVALID_ARGUMENT', `${request.op} requires a WebSocket connection`, { field: 'op' }));
    }
    for (let start = 0; start < writes.length;) {
      const end = endOfBatch(writes, start);
      const batch = start === 0 && end === writes.length ? writes : writes.slice(start, end);
      if (origin.type !== 'session') void this.write(batch, caller);
      else this.parts.dependent.inParts(origin.leaseId, batch, (part, after) => this.write(part, caller, after));
      start = end;
    }
    if (reads.length > 0) this.reads.execute(reads, caller);
  }

  /** The answer to a node's own question makes no log entry. */
  private async takeAnswer(
    { lease, ...answer }: RequestOf<'rolloutReport'>,
    principal: Principal,
  ): Promise<ClientResult> {
    const { access, questions, reader } = this.parts;
    if (access.isEnabled) throwIfDenied(await access.confirm(principal, [leaseNeed(leaseId(lease))]));
    questions.answered(leaseId(lease), answer);
    return { revision: reader.revision };
  }

  private prepare(
    { id, request }: Identified<WriteRequest>,
    newLeaseId: () => LeaseId,
    { sink, principal }: Caller,
  ): Prepared {
    const command = commandOf(request, newLeaseId);
    const { access, proposer } = this.parts;
    if (request.op !== 'acquire') {
      const settings = handlerOf<'toCommand'>(request).settingsOf?.(request) ?? null;
      const review = settings && new Review(this.parts, settings, access.guard(principal, []).may);
      return { id, request, command, acquisition: null, review };
    }
    const acquisition: Acquisition = new Acquisition(this.parts.acquisitions, request, {
      granted: (result) => sink.succeed(id, result),
      failed: (error) => {
        if (error.code === 'PERMITS_MISMATCH') {
          const { name, leaseId: lease } = acquisition.entryId;
          this.parts.reports?.mismatched({ name, lease, requested: request.permits ?? 1 });
        }
        sink.fail(id, error);
      },
      denial: () => (access.isEnabled ? access.denial(principal, needsOfCommand(command)) : null),
      may: (need) => access.denial(principal, [need]) === null,
      propose: (commands) => proposer.propose(commands, access.originOf(principal)),
    });
    sink.waits(id, acquisition);
    return { id, request, command, acquisition, review: null };
  }

  /**
   * Writes once a denial has been rechecked after catching up. A denied write stays out of the log, but this node may
   * not have applied the grant yet.
   */
  private async writeIfConfirmed(write: Prepared, caller: Caller): Promise<void> {
    const needs = [...needsOfCommand(write.command), ...needsOfOrigin(caller.origin)];
    const denial = await this.parts.access.confirm(caller.principal, needs);
    if (denial === null) return this.write([write], caller);
    this.parts.quotas?.settle([write]);
    failAll([write], denial, caller.sink);
  }

  private async write(writes: readonly Prepared[], caller: Caller, after?: AfterEarlier): Promise<void> {
    const sentAtMs = this.parts.clock.nowMs();
    try {
      const source = this.sourceOf(writes, caller);
      const result = await this.propose(writes, source, after);
      this.answer(
        writes,
        mayRepeat(result) ? await this.repeat(writes, caller, source, result) : result,
        caller,
        sentAtMs,
      );
    } catch (error) {
      failAll(writes, bodyOf(error), caller.sink);
    } finally {
      this.parts.quotas?.settle(writes);
    }
  }

  private answer(
    writes: readonly Prepared[],
    { outcomes, leaseChanges }: BatchResult,
    { origin, sink }: Caller,
    sentAtMs: number,
  ): void {
    for (let index = 0; index < writes.length; index += 1) {
      const write = writes[index];
      // A batch that is refused as a whole (malformed) has one outcome for all.
      const outcome = outcomes[index] ?? outcomes[0];
      if (write === undefined || outcome === undefined) continue;
      const { id, request, command, acquisition, review } = write;
      if (outcome.type === 'refused' && outcome.code === 'QUOTA_EXCEEDED') {
        failAll([write], quotaExceeded(this.parts.reader), sink);
        continue;
      }
      if (request.op === 'acquire') {
        if (origin.type === 'idempotencyKey') acquisition?.enteredWithKey(outcome, command);
        else acquisition?.entered(outcome);
        continue;
      }
      if (outcome.type === 'leaseGranted') {
        const { leaseId: granted, ttlMs } = outcome;
        if (leaseChanges.some((change) => change.type === 'granted' && change.leaseId === granted))
          this.parts.leases.granted(granted, ttlMs, sentAtMs);
        else if (request.op === 'leaseGrant') {
          answerWith(this.grantedBefore(outcome), id, sink, keepAliveBody);
          continue;
        }
      }
      const answer = answerOf(request, outcome, (ttlMs) => remainingSince(this.parts.clock, sentAtMs, ttlMs));
      if ('error' in answer)
        sink.fail(id, this.isLeaseLimit(request, answer.error, origin) ? TOO_MANY_LEASES : answer.error);
      else if (review === null) sink.succeed(id, answer.result);
      else this.succeedWithWarnings({ id, result: answer.result, review }, sink);
    }
  }

  private succeedWithWarnings(
    { id, result, review }: { readonly id: number; readonly result: ClientResult; readonly review: Review },
    sink: AnswerSink,
  ): void {
    void andThen(schedulerOf(this.parts.clock).share(review.ofDirectWrite(this.parts.config)), (found) =>
      sink.succeed(id, { ...result, ...found }),
    );
  }

  /** Whether a TOO_MANY is about the lease limit. The state machine uses the same code for a session's full window. */
  private isLeaseLimit({ op }: WriteRequest, { code }: ErrorBody, origin: RequestOrigin): boolean {
    if (op !== 'leaseGrant' || code !== 'TOO_MANY') return false;
    return origin.type !== 'session' || this.parts.reader.leaseCount >= MAX_LEASES;
  }

  private sourceOf(writes: readonly IdentifiedRequest[], { origin, principal }: Caller): CommandOrigin {
    return this.parts.access.originOf(principal, commandOrigin(origin, writes, this.parts.reader.clusterVersion));
  }

  private propose(writes: readonly Prepared[], source: CommandOrigin, after?: AfterEarlier): Promise<BatchResult> {
    const commands = writes.map(({ command }) => command);
    return this.parts.proposer.propose(
      commands,
      source,
      writes.every(mustQueue) ? whileQueued(writes) : undefined,
      after,
    );
  }

  /** Proposes the writes again if their refusal may no longer hold. */
  private async repeat(
    writes: readonly Prepared[],
    caller: Caller,
    source: CommandOrigin,
    result: BatchResult,
  ): Promise<BatchResult> {
    const { origin, principal } = caller;
    // A node that was replaying its log could not attach the credential. It has caught up by now.
    if (isRefused(result, 'UNAUTHENTICATED') && (source.credential ?? '') !== principal.credential) {
      const newSource = this.sourceOf(writes, caller);
      return this.repeat(writes, caller, newSource, await this.propose(writes, newSource));
    }
    const [write] = writes;
    if (origin.type !== 'idempotencyKey' || write?.request.op !== 'leaseGrant') return result;
    const hasIdOfKey = write.request.id === undefined;
    return hasIdOfKey && isRefused(result, 'TOO_MANY') ? this.grantAnew(write.command, principal) : result;
  }

  /**
   * Repeats a lease grant without its idempotency key, which remembers that the grant found no room although there may
   * be room by now. The lease is still granted only once, because its id derives from the key.
   */
  private async grantAnew(command: Command, principal: Principal): Promise<BatchResult> {
    const result = await this.parts.proposer.propose([command], this.parts.access.originOf(principal));
    if (command.type !== 'leaseGrant' || !isRefused(result, 'LEASE_EXISTS')) return result;
    const { revision } = this.parts.reader;
    return { ...result, outcomes: [{ ...command, type: 'leaseGranted', revision }] };
  }

  /**
   * The result for a grant whose outcome is that of an earlier attempt. Only the leader knows how much time has passed
   * since.
   */
  private async grantedBefore({ leaseId: id, revision }: LeaseGranted): Promise<ClientResult> {
    const left = await this.parts.leases.askRemaining(id);
    if (left === null) throw leaseNotFound();
    return { revision, id, ...left };
  }

  private async run(
    { id, request }: Identified<RequestWith<'run'>>,
    { origin, sink, principal }: Caller,
  ): Promise<ClientResult> {
    const { access } = this.parts;
    const needs = [...needsOfRequest(request), ...needsOfOrigin(origin)];
    const decision = access.isEnabled
      ? access.confirm(principal, needs)
      : access.admit(principal, request, needsOfRequest);
    if (decision !== null) throwIfDenied(await decision);
    return handlerOf<'run'>(request).run(this.parts, request, {
      origin: this.sourceOf([{ id, request }], { origin, sink, principal }),
      guard: access.guard(principal, needs),
      sink,
    });
  }

  private renewEarly(
    { id, request }: Identified<Renewal>,
    caller: Caller,
    early: Required<ExecutorParts>['early'],
  ): void {
    const { sink, principal } = caller;
    const { loading } = early;
    const isAllowed = (needs: readonly Need[]): boolean => this.parts.access.denial(principal, needs) === null;
    (request.op === 'leaseRetime' ? early.extend(request, isAllowed) : early.renew(request, isAllowed)).then(
      (result) => {
        if (result !== null) sink.succeed(id, result);
        // If it waited for the load, a shorter TTL could cut short a renewal that was sent after it.
        else if (request.op === 'leaseRetime') sink.fail(id, LOADING);
        else void loading?.then(() => this.dispatch([{ id, request }], caller));
      },
      (error: unknown) => sink.fail(id, bodyOf(error)),
    );
  }

  private respond({ id, request }: Identified<RequestWith<'respond'>>, { sink, principal }: Caller): void {
    const { access } = this.parts;
    const decided = (denial: ErrorBody | null): void => {
      if (denial !== null) return sink.fail(id, denial);
      const guard = access.guard(principal, needsOfRequest(request));
      const result = handlerOf<'respond'>(request).respond(this.parts, request, { guard, sink });
      if (result instanceof Promise) answerWith(result, id, sink, keepAliveBody);
      else sink.succeed(id, result);
    };
    const decision = access.admit(principal, request, needsOfRequest);
    if (decision === null) decided(null);
    else void decision.then(decided);
  }
}

function failAll(writes: readonly Prepared[], error: ErrorBody, sink: AnswerSink): void {
  for (const { id, acquisition } of writes) {
    if (acquisition === null) sink.fail(id, error);
    else acquisition.fail(error);
  }
}

const isRefused = ({ outcomes: [outcome] }: BatchResult, code: RefusalCode): boolean =>
  outcome?.type === 'refused' && outcome.code === code;

const mayRepeat = ({ outcomes }: BatchResult): boolean => outcomes[0]?.type === 'refused';

const mustQueue = ({ acquisition }: Prepared): boolean => acquisition?.mustQueue === true;

const whileQueued = (writes: readonly Prepared[]): ProposeOptions => ({ canWait: () => writes.every(mustQueue) });

function answerWith(
  answer: Promise<ClientResult>,
  id: number,
  sink: AnswerSink,
  bodyOfFailure: (error: unknown) => ErrorBody,
): void {
  answer.then(
    (result) => sink.succeed(id, result),
    (error: unknown) => sink.fail(id, bodyOfFailure(error)),
  );
}
