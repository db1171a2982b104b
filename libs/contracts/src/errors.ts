/**
 * Whether a request that failed may be sent again: freely (nothing was done), only under the same exactly-once identity
 * (it may have been done), or not at all (the answer would be the same).
 */
export type RetryClass = 'safe' | 'onlyIfIdempotent' | 'never';

/** Every code that leaves a node. Stable: never renamed, never given another meaning. */
export type ErrorCode =
  | 'INVALID_ARGUMENT'
  | 'TOO_LARGE'
  | 'UNAUTHENTICATED'
  /** The credentials are valid, but their roles do not allow the request. */
  | 'PERMISSION_DENIED'
  /** A change of roles or tokens contradicts the present ones, or a roll-out is not in a phase that allows the request. */
  | 'CONFLICT'
  | 'PROTOCOL_VERSION'
  | 'NOT_FOUND'
  | 'KEY_NOT_FOUND'
  | 'LEASE_NOT_FOUND'
  | 'LEASE_EXISTS'
  | 'LOCK_HELD'
  | 'LOCK_NOT_HELD'
  /** The wait ended by `waitMs`; the requester is no longer in the queue. */
  | 'LOCK_WAIT_TIMEOUT'
  /** Waiting would never end; `details.cycle` names the locks. */
  | 'DEADLOCK'
  /** The semaphore is in use with `details.permits`. */
  | 'PERMITS_MISMATCH'
  | 'REVISION_MISMATCH'
  /** `details.violations` lists the settings, paths and rules. */
  | 'SCHEMA_VIOLATION'
  /** The node cannot encrypt or decrypt a secret; `details.reason` is `noKey`, `unknownKey` or `notAuthentic`. */
  | 'SECRET_UNAVAILABLE'
  | 'COMPACTED'
  | 'FUTURE_REVISION'
  | 'DUPLICATE_KEY'
  | 'SESSION_NOT_FOUND'
  | 'SEQUENCE_ACKNOWLEDGED'
  | 'IDEMPOTENCY_KEY_REUSED'
  | 'TOO_MANY'
  /** The data has reached the cluster's quota, and the write would grow it. */
  | 'QUOTA_EXCEEDED'
  /** The feature needs a newer cluster version; `details.laggingMembers` names the members that hold it back. */
  | 'UPGRADE_REQUIRED'
  /** No running instance reads the settings that a check or roll-out would change. */
  | 'NO_INSTANCES'
  /** The review of a write of settings has refused it, for the reasons in `details.warnings`. `details.canForce`: `force` lifts them. */
  | 'STRICT_REFUSED'
  | 'CANCELLED'
  /** Nothing was done: no leader, stopping. */
  | 'UNAVAILABLE'
  | 'OVERLOADED'
  | 'OUTCOME_UNKNOWN'
  | 'INTERNAL';

type ErrorTraits = { readonly httpStatus: number; readonly retry: RetryClass };

export const ERROR_TRAITS: Readonly<Record<ErrorCode, ErrorTraits>> = {
  INVALID_ARGUMENT: { httpStatus: 400, retry: 'never' },
  TOO_LARGE: { httpStatus: 413, retry: 'never' },
  UNAUTHENTICATED: { httpStatus: 401, retry: 'never' },
  PERMISSION_DENIED: { httpStatus: 403, retry: 'never' },
  CONFLICT: { httpStatus: 409, retry: 'never' },
  PROTOCOL_VERSION: { httpStatus: 400, retry: 'never' },
  NOT_FOUND: { httpStatus: 404, retry: 'never' },
  KEY_NOT_FOUND: { httpStatus: 404, retry: 'never' },
  LEASE_NOT_FOUND: { httpStatus: 404, retry: 'never' },
  LEASE_EXISTS: { httpStatus: 409, retry: 'never' },
  LOCK_HELD: { httpStatus: 409, retry: 'safe' },
  LOCK_NOT_HELD: { httpStatus: 409, retry: 'never' },
  LOCK_WAIT_TIMEOUT: { httpStatus: 409, retry: 'safe' },
  DEADLOCK: { httpStatus: 409, retry: 'never' },
  PERMITS_MISMATCH: { httpStatus: 409, retry: 'never' },
  REVISION_MISMATCH: { httpStatus: 412, retry: 'never' },
  SCHEMA_VIOLATION: { httpStatus: 422, retry: 'never' },
  SECRET_UNAVAILABLE: { httpStatus: 409, retry: 'never' },
  COMPACTED: { httpStatus: 410, retry: 'never' },
  FUTURE_REVISION: { httpStatus: 400, retry: 'never' },
  DUPLICATE_KEY: { httpStatus: 400, retry: 'never' },
  SESSION_NOT_FOUND: { httpStatus: 404, retry: 'never' },
  SEQUENCE_ACKNOWLEDGED: { httpStatus: 409, retry: 'never' },
  IDEMPOTENCY_KEY_REUSED: { httpStatus: 409, retry: 'never' },
  TOO_MANY: { httpStatus: 429, retry: 'safe' },
  QUOTA_EXCEEDED: { httpStatus: 507, retry: 'never' },
  UPGRADE_REQUIRED: { httpStatus: 409, retry: 'never' },
  NO_INSTANCES: { httpStatus: 409, retry: 'never' },
  STRICT_REFUSED: { httpStatus: 422, retry: 'never' },
  CANCELLED: { httpStatus: 499, retry: 'safe' },
  UNAVAILABLE: { httpStatus: 503, retry: 'safe' },
  OVERLOADED: { httpStatus: 503, retry: 'safe' },
  OUTCOME_UNKNOWN: { httpStatus: 504, retry: 'onlyIfIdempotent' },
  INTERNAL: { httpStatus: 500, retry: 'onlyIfIdempotent' },
};

/** The body of every failed answer, over HTTP and over the socket. */
export type ErrorBody = {
  readonly code: ErrorCode;
  /** One line for a person; may change at any time. */
  readonly message: string;
  /**
   * That of the code, with two exceptions. LOCK_NOT_HELD as the answer to an acquire: its queue entry is gone, and asking again is `safe`.
   * OUTCOME_UNKNOWN for a write that was carried out, but whose answer is not kept any more: `never`.
   */
  readonly retry: RetryClass;
  /** By code: `field` (INVALID_ARGUMENT), `compactRevision` (COMPACTED), `currentRevision`, `holder` (LOCK_HELD), … */
  readonly details: Readonly<Record<string, unknown>>;
};

/** An error body with the retry class that belongs to its code. */
export function errorBody(
  code: ErrorCode,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
): ErrorBody {
  return { code, message, retry: ERROR_TRAITS[code].retry, details };
}
