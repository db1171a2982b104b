// The check and the write are one command that depends only on the request, so it is atomic and can be repeated under an idempotency key.
import type { Precondition, TxnRequest, TxnResult, WireComparison, WireOperation } from '@latchkey/contracts';
import { wireError, type WireError } from '../wire/wire-error.js';

/**
 * Builds a transaction for a precondition that `ifRevision` cannot express. `write` is a put or a deletion of `key`.
 */
export function conditionalTxn(key: string, write: WireOperation, { type, revisions }: Precondition): TxnRequest {
  const range = { key };
  const read: WireOperation = { op: 'range', range, keysOnly: true };
  // Comparisons are joined by AND, so "one of" is the failure branch of "none of".
  const compare = revisions.map((operand): WireComparison => ({
    range,
    target: 'modRevision',
    result: 'notEqual',
    operand,
  }));
  return type === 'noneOf'
    ? { compare, success: [write], failure: [read] }
    : { compare, success: [read], failure: [write] };
}

/** The result of the write in a `conditionalTxn`. */
export function conditionalResult({
  revision,
  responses: [response],
}: TxnResult): { readonly revision: number; readonly deleted?: number } | WireError {
  if (response?.op !== 'range')
    return response?.op === 'delete' ? { revision, deleted: response.deleted } : { revision };
  const currentRevision = response.records[0]?.modRevision ?? 0;
  return wireError('REVISION_MISMATCH', 'the key is not at the expected revision', { currentRevision });
}
