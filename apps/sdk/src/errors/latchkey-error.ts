import type { ErrorBody, ErrorCode, RetryClass, SchemaViolation } from '@latchkey/contracts';
import { SEE_ENDPOINTS } from '@latchkey/text';
import { brandError } from './error-brand.js';

/** The server's codes, and those which only a client can have. */
export type LatchkeyErrorCode =
  | ErrorCode
  | 'SESSION_LOST'
  | 'CLIENT_CLOSED'
  | 'STALE_FENCING_TOKEN'
  | 'ROLLOUT_ABORTED'
  | 'NOT_ACCEPTED';

export type ErrorInfo = {
  readonly retry?: RetryClass;
  readonly details?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
};

/**
 * The base class of the SDK's errors, except `HookError` and `ListenerError`. A code without a class of its own is thrown
 * as this class. `code` is stable; `retry` says whether the same call may be made again.
 */
export class LatchkeyError extends Error {
  override readonly name: string = 'LatchkeyError';
  readonly retry: RetryClass;
  readonly details: Readonly<Record<string, unknown>>;
  /** Set if a `run` had called its function when its signal aborted. Some of the work may be done, so do not repeat it blindly. */
  declare readonly hasRun?: true;
  /** With `hasRun`: what the function returned, if it did. */
  declare readonly result?: unknown;

  constructor(
    readonly code: LatchkeyErrorCode,
    message: string,
    info: ErrorInfo = {},
  ) {
    super(message, info.cause === undefined ? undefined : { cause: info.cause });
    this.retry = info.retry ?? 'never';
    this.details = info.details ?? {};
  }
}
brandError(LatchkeyError, 'LatchkeyError');

/** Another caller holds the lock, and the wait, if any, is over. `holder` is set if it is known. */
export class LockHeldError extends LatchkeyError {
  override readonly name = 'LockHeldError';
  readonly holder: unknown;

  constructor(
    message: string,
    info: ErrorInfo & { readonly code?: 'LOCK_HELD' | 'LOCK_WAIT_TIMEOUT' | 'DEADLOCK' } = {},
  ) {
    super(info.code ?? 'LOCK_HELD', message, { retry: 'safe', ...info });
    this.holder = this.details['holder'] ?? null;
  }
}
brandError(LockHeldError, 'LockHeldError');

/** Waiting would never end. It is a kind of `LockHeldError`, which the same call gets when its `waitMs` runs out. */
export class DeadlockError extends LockHeldError {
  /** Lock names, from the one requested to one that the caller holds. */
  readonly cycle: readonly string[];

  constructor(message: string, info: ErrorInfo = {}) {
    super(message, { retry: 'never', ...info, code: 'DEADLOCK' });
    // The inherited type of `name` is a literal that programs may rely on.
    Object.defineProperty(this, 'name', { value: 'DeadlockError' });
    const { cycle } = this.details;
    this.cycle = Array.isArray(cycle) ? cycle : [];
  }
}
brandError(DeadlockError, 'DeadlockError');

/**
 * The request was not executed: no node could serve it in time, or the client or node is overloaded (`OVERLOADED`). After a
 * time-out, `details.endpoints` has the state of each node.
 */
export class UnavailableError extends LatchkeyError {
  override readonly name = 'UnavailableError';

  constructor(message: string, info: ErrorInfo & { readonly code?: 'UNAVAILABLE' | 'OVERLOADED' } = {}) {
    super(info.code ?? 'UNAVAILABLE', message, { retry: 'safe', ...info });
  }
}
brandError(UnavailableError, 'UnavailableError');

/** @param endpoints the state of each, which stays out of the message */
export const unanswered = (problem: string, endpoints: string, cause?: unknown): UnavailableError =>
  new UnavailableError(`${problem}: ${SEE_ENDPOINTS}`, { details: { endpoints }, cause });

/** The write may or may not have happened. Read before writing again, or make the write conditional. */
export class OutcomeUnknownError extends LatchkeyError {
  override readonly name = 'OutcomeUnknownError';

  constructor(message: string, info: ErrorInfo = {}) {
    super('OUTCOME_UNKNOWN', message, { retry: 'onlyIfIdempotent', ...info });
  }
}
brandError(OutcomeUnknownError, 'OutcomeUnknownError');

/** The session has expired or may be about to, so another client may hold its locks and leaderships. */
export class SessionLostError extends LatchkeyError {
  override readonly name = 'SessionLostError';

  constructor(message: string, info: ErrorInfo = {}) {
    super('SESSION_LOST', message, info);
  }
}
brandError(SessionLostError, 'SessionLostError');

/** The lock was released already, or was force-released. */
export class LockNotHeldError extends LatchkeyError {
  override readonly name = 'LockNotHeldError';

  constructor(message: string, info: ErrorInfo = {}) {
    super('LOCK_NOT_HELD', message, info);
  }
}
brandError(LockNotHeldError, 'LockNotHeldError');

/** `ifRevision` did not match. `currentRevision` is the key's `modRevision`: 0 if the key does not exist, null if unknown. */
export class RevisionMismatchError extends LatchkeyError {
  override readonly name = 'RevisionMismatchError';
  readonly currentRevision: number | null;

  constructor(message: string, info: ErrorInfo = {}) {
    super('REVISION_MISMATCH', message, info);
    this.currentRevision = numberOrNull(this.details['currentRevision']);
  }
}
brandError(RevisionMismatchError, 'RevisionMismatchError');

/** The requested revision was compacted. `compactRevision` is the oldest that can be read, or null if unknown. */
export class CompactedError extends LatchkeyError {
  override readonly name = 'CompactedError';
  readonly compactRevision: number | null;

  constructor(message: string, info: ErrorInfo = {}) {
    super('COMPACTED', message, info);
    this.compactRevision = numberOrNull(this.details['compactRevision']);
  }
}
brandError(CompactedError, 'CompactedError');

/**
 * A value breaks a schema, or present values break a new schema; nothing was written. A live object also reports it when
 * its validator rejects the settings.
 */
export class SchemaViolationError extends LatchkeyError {
  override readonly name = 'SchemaViolationError';
  /** The first 100 violations. */
  readonly violations: readonly SchemaViolation[];

  constructor(message: string, info: ErrorInfo = {}) {
    super('SCHEMA_VIOLATION', message, info);
    const { violations } = this.details;
    this.violations = Array.isArray(violations) ? violations : [];
  }
}
brandError(SchemaViolationError, 'SchemaViolationError');

/** An argument is invalid, or too large (`TOO_LARGE`). `field` names it, if it is known. */
export class InvalidArgumentError extends LatchkeyError {
  override readonly name = 'InvalidArgumentError';
  readonly field: string | null;

  constructor(message: string, info: ErrorInfo & { readonly code?: 'INVALID_ARGUMENT' | 'TOO_LARGE' } = {}) {
    super(info.code ?? 'INVALID_ARGUMENT', message, info);
    const field = this.details['field'];
    this.field = typeof field === 'string' ? field : null;
  }
}
brandError(InvalidArgumentError, 'InvalidArgumentError');

/** HTTP 401: the token or certificate is missing, unknown, expired or revoked. */
export class UnauthenticatedError extends LatchkeyError {
  override readonly name = 'UnauthenticatedError';

  constructor(message: string, info: ErrorInfo = {}) {
    super('UNAUTHENTICATED', message, info);
  }
}
brandError(UnauthenticatedError, 'UnauthenticatedError');

/** HTTP 403: the credentials are valid, but no role of theirs permits the call. */
export class PermissionDeniedError extends LatchkeyError {
  override readonly name = 'PermissionDeniedError';

  constructor(message: string, info: ErrorInfo = {}) {
    super('PERMISSION_DENIED', message, info);
  }
}
brandError(PermissionDeniedError, 'PermissionDeniedError');

/** `close()` was called. */
export class ClientClosedError extends LatchkeyError {
  override readonly name = 'ClientClosedError';

  constructor(message = 'this client is closed') {
    super('CLIENT_CLOSED', message);
  }
}
brandError(ClientClosedError, 'ClientClosedError');

/** Turns a node's error response into an error of the matching class. */
export function errorFromBody(body: ErrorBody): LatchkeyError {
  const { code, message, retry, details } = body;
  switch (code) {
    case 'LOCK_HELD':
    case 'LOCK_WAIT_TIMEOUT':
      return new LockHeldError(message, { code, retry, details });
    case 'DEADLOCK':
      return new DeadlockError(message, { retry, details });
    case 'UNAVAILABLE':
    case 'OVERLOADED':
      return new UnavailableError(message, { code, retry, details });
    case 'INVALID_ARGUMENT':
    case 'TOO_LARGE':
      return new InvalidArgumentError(message, { code, retry, details });
    case 'OUTCOME_UNKNOWN':
      return new OutcomeUnknownError(message, { retry, details });
    case 'SESSION_NOT_FOUND':
      return new SessionLostError(message, { retry, details });
    case 'LOCK_NOT_HELD':
      return new LockNotHeldError(message, { retry, details });
    case 'REVISION_MISMATCH':
      return new RevisionMismatchError(message, { retry, details });
    case 'SCHEMA_VIOLATION':
      return new SchemaViolationError(message, { retry, details });
    case 'COMPACTED':
      return new CompactedError(message, { retry, details });
    case 'UNAUTHENTICATED':
      return new UnauthenticatedError(message, { retry, details });
    case 'PERMISSION_DENIED':
      return new PermissionDeniedError(message, { retry, details });
    default:
      return new LatchkeyError(code, message, { retry, details });
  }
}

/** True for a LatchkeyError with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly LatchkeyErrorCode[]): error is LatchkeyError {
  return error instanceof LatchkeyError && codes.includes(error.code);
}

/** The delay that a node asks for when the identity is over its request rate; null for any other refusal. */
export function throttleDelayMs(error: Pick<ErrorBody, 'details'> | null): number | null {
  return error?.details['limit'] === 'requestRate' ? numberOrNull(error.details['retryAfterMs']) : null;
}

function numberOrNull(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
