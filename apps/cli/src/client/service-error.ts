import type { ErrorBody, ErrorCode, RetryClass } from '@latchkey/contracts';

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
