import { errorBody, type ErrorBody, type ErrorCode, type RetryClass } from '@latchkey/contracts';

/** An error response of a node's HTTP API. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError';
  readonly code: ErrorCode;
  readonly retry: RetryClass;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    body: ErrorBody,
    /** True if an earlier attempt, whose response was lost, may have been applied. */
    readonly isRepeat = false,
  ) {
    super(body.message);
    this.code = body.code;
    this.retry = body.retry;
    this.details = body.details;
  }
}

/** No node has responded to a request. */
export class RequestFailure extends ServiceError {
  /** @param problem the message, without what it means for a write */
  constructor(
    code: 'UNAVAILABLE' | 'OUTCOME_UNKNOWN',
    readonly problem: string,
    afterword: string = '',
  ) {
    super(
      errorBody(code, `${problem}${code === 'UNAVAILABLE' ? '' : '; the write may have been applied'}${afterword}`),
    );
  }
}
