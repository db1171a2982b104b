import type { ClientRequest, ResultOf } from '@latchkey/contracts';

type NoUnknown<Fields> = [Fields] extends [never] ? unknown : { readonly unknownField: Fields };

/** TypeScript by itself lets unknown fields pass where it infers the type, so a misspelt optional field would compile. */
export type ExactRequest<Request extends ClientRequest> = Request &
  NoUnknown<Exclude<keyof Request, keyof ClientRequest<Request['op']>>>;

export type CallOptions = {
  /** The deadline, on the client's clock. Default: now plus the client's request timeout. `Infinity` means none. */
  readonly deadlineMs?: number;
  /** While this returns true, the deadline waits for a large message that is crossing the link. */
  readonly awaitsResponse?: () => boolean;
  /** The session whose lease a `leaseWrite` operation names. */
  readonly session?: string;
  /**
   * Sends the request only once every earlier write of this client has settled, and tells the node so. A write that was
   * given up then cannot take effect after it, however long it was in flight. Acquires that still wait do not delay it,
   * and keep their queue entries. The request has no id until it is sent, so do not use this with `submit`.
   */
  readonly afterAllEarlier?: boolean;
  /** The id of a request that has just been answered, and whose place among the client's writes this one takes. */
  readonly inPlaceOf?: number;
  /** Rebuilds the request before each retry. */
  readonly refresh?: (nowMs: number) => ClientRequest;
};

export type Call<Result> = {
  readonly id: number;
  readonly result: Promise<Result>;
  /**
   * Cancels the request. One that has not been sent fails with CANCELLED at once. For an acquire that waits on a node,
   * the node is asked to end it, and it settles with CANCELLED, or with the grant if that came first.
   */
  readonly cancel: () => void;
};

/** What the client's views (kv, locks, config, …) need of the pipeline. */
export interface RequestPort {
  readonly requestTimeoutMs: number;
  call<Request extends ClientRequest>(
    request: ExactRequest<Request>,
    options?: CallOptions,
  ): Promise<ResultOf<Request['op']>>;
  /** Like `call`, for a caller that needs the id or may cancel. */
  submit<Request extends ClientRequest>(
    request: ExactRequest<Request>,
    options?: CallOptions,
  ): Call<ResultOf<Request['op']>>;
}
