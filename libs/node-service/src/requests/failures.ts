import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { errorBodyOfReplica, wireError } from '../wire/wire-error.js';

/** Of a renewal or a question nothing is ever left half done: it may be sent again, whatever became of it. */
export function keepAliveBody(error: unknown): ErrorBody {
  const body = bodyOf(error);
  return body.code === 'OUTCOME_UNKNOWN' ? errorBody('UNAVAILABLE', 'the leader did not answer') : body;
}

/** @throws what is neither a failed operation nor a refusal: a bug, which must stop the node */
export function bodyOf(error: unknown): ErrorBody {
  const body = errorBodyOfReplica(error);
  if (body === null) throw error;
  return body;
}

export function leaseNotFound(): Error {
  return wireError('LEASE_NOT_FOUND', 'lease not found or expired');
}
