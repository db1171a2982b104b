import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { errorBodyOfReplica, wireError } from './wire-error.js';

/** The error for a renewal or a query. Neither is ever left half done, so it may be sent again whatever its outcome. */
export function keepAliveBody(error: unknown): ErrorBody {
  const body = bodyOf(error);
  return body.code === 'OUTCOME_UNKNOWN' ? errorBody('UNAVAILABLE', 'the leader did not answer') : body;
}

/**
 * The error response for a failed operation or a refusal. Anything else is a bug and is rethrown, which must stop the
 * node.
 */
export function bodyOf(error: unknown): ErrorBody {
  const body = errorBodyOfReplica(error);
  if (body === null) throw error;
  return body;
}

export function leaseNotFound(): Error {
  return wireError('LEASE_NOT_FOUND', 'lease not found or expired');
}
