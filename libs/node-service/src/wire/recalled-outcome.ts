// A session recalls an outcome by its sequence alone, and an idempotency key by a hash that can be forged. Authorizing a request
// therefore says nothing about its outcome, which may be that of another request.
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import type { Outcome, Refusal } from '@latchkey/state-machine';
import { errorBodyOfRefusal } from './wire-error.js';

/** The error for a session's sequence, or an idempotency key, that was used before for something else. */
export const usedBefore = ({ type }: Outcome): ErrorBody =>
  errorBody('INVALID_ARGUMENT', `this id was used before for another operation (${type})`, { field: 'id' });

export const hasIfRevision = (request: object): boolean => 'ifRevision' in request;

/** A REVISION_MISMATCH shows the revision of a key, so it is passed on only to a request that has such a condition. */
export const errorOfRefused = (refusal: Refusal, isConditional: boolean): ErrorBody =>
  refusal.code === 'REVISION_MISMATCH' && !isConditional ? usedBefore(refusal) : errorBodyOfRefusal(refusal);
