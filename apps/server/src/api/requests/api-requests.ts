import { Inject, Injectable } from '@nestjs/common';
import {
  InvalidRequest,
  MAX_IDEMPOTENCY_KEY_CHARACTERS,
  parseRequest,
  type ClientRequest,
  type OperationName,
  type RequestOf,
  type ResultOf,
} from '@latchkey/contracts';
import {
  AccessControl,
  answerBytes,
  RequestExecutor,
  WireError,
  wireError,
  type Acquisition,
  type RequestOrigin,
  ANONYMOUS,
  type Principal,
} from '@latchkey/node-service';
import { eventLoopScheduler } from '@latchkey/scheduler';
import type { Need } from '@latchkey/state-machine';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { UnreadAnswers } from '../../connections/limits/unread-answers.js';

/** An operation's request, in which an optional field may also be undefined. */
export type RequestFields<Name extends OperationName, Request = RequestOf<Name>> = {
  [Field in keyof Request]: undefined extends Request[Field] ? Request[Field] | undefined : Request[Field];
};

/** TypeScript by itself lets unknown fields pass in a spread or a variable. */
type NoOthers<Fields, Name extends OperationName> = Record<Exclude<keyof Fields, keyof RequestOf<Name>>, never>;

type Options = {
  readonly idempotencyKey?: string | undefined;
  /** Called when the request waits for a lock, with a handle that can cancel the wait. */
  readonly onWaiting?: (acquisition: Acquisition) => void;
};

/** Bounds the responses that clients have yet to read. */
type Backlog = Pick<UnreadAnswers, 'unread'>;

/**
 * Estimates the time that a handler spends on a result before it is written: a value can be dense JSON that has to be
 * parsed.
 */
const SHAPED_BYTES_PER_MS = 8 * 1024;
const RESPONSE_COST_MS = 0.1;
const ONLY_ID = 1;
const VISIBLE_ASCII = /^[\x21-\x7e]+$/;

/** Runs the operations of the HTTP and Socket.IO APIs, with the same validation and execution as a frame of the SDK. */
@Injectable()
export class ApiRequests {
  principal: Principal = ANONYMOUS;

  constructor(
    @Inject(RequestExecutor) private readonly executor: RequestExecutor,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(UnreadAnswers) private readonly backlog: Backlog,
    @Inject(AccessControl) private readonly access: AccessControl,
  ) {}

  /**
   * Returns a copy that acts on behalf of a caller. Without it, requests are anonymous, and refused once authentication
   * is on.
   */
  as(principal: Principal, backlog: Backlog = this.backlog): ApiRequests {
    const requests = new ApiRequests(this.executor, this.settings, backlog, this.access);
    requests.principal = principal;
    return requests;
  }

  /**
   * Authorizes a write that reads first, and might otherwise respond to a caller who may not write.
   * @throws WireError
   */
  authorize(...needs: readonly Need[]): Promise<void> {
    return this.access.authorize(this.principal, needs);
  }

  /** Checks that there is room for a large read that does not go through `execute`. @throws WireError */
  checkBacklog(): void {
    this.backlog.unread.assertRoom();
  }

  /** Gives a type to JSON that is nested too deeply for a DTO, by validating it. @throws WireError */
  parse<Name extends OperationName>(op: Name, json: object): RequestOf<Name> {
    return this.checked(op, json);
  }

  /** @throws WireError */
  execute<Name extends OperationName, Fields extends RequestFields<Name>>(
    op: Name,
    fields: Fields & NoOthers<Fields, Name>,
    options: Options = {},
  ): Promise<ResultOf<Name>> {
    const { unread } = this.backlog;
    return new Promise((resolve, reject) => {
      const request = this.checked(op, fields);
      this.executor.execute(
        [{ id: ONLY_ID, request }],
        originOf(options.idempotencyKey),
        {
          unread,
          succeed: (_id, result) => {
            const byteCount = answerBytes(result);
            if (byteCount === 0) return resolve(result);
            unread.hold(byteCount, eventLoopScheduler);
            eventLoopScheduler.admit(RESPONSE_COST_MS + byteCount / SHAPED_BYTES_PER_MS, () => resolve(result));
          },
          fail: (_id, error) => reject(new WireError(error)),
          waits: (_id, acquisition) => options.onWaiting?.(acquisition),
        },
        this.principal,
      );
    });
  }

  private checked(op: OperationName, fields: object): ClientRequest {
    const given: Record<string, unknown> = { op };
    for (const [name, value] of Object.entries(fields)) if (value !== undefined) given[name] = value;
    const request = parseRequest(given, this.settings);
    if (request instanceof InvalidRequest) throw new WireError(request.body);
    return request;
  }
}

function originOf(idempotencyKey: string | undefined): RequestOrigin {
  if (idempotencyKey === undefined) return { type: 'none' };
  if (idempotencyKey.length > MAX_IDEMPOTENCY_KEY_CHARACTERS || !VISIBLE_ASCII.test(idempotencyKey))
    throw wireError(
      'INVALID_ARGUMENT',
      `Idempotency-Key: must be 1 to ${MAX_IDEMPOTENCY_KEY_CHARACTERS} visible ASCII characters`,
      { field: 'Idempotency-Key' },
    );
  return { type: 'idempotencyKey', idempotencyKey };
}
