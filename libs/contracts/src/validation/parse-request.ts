import { OPERATIONS, type ClientRequest, type OperationName } from '../operations/table.js';
import { isOrderedWrite } from '../write-order.js';
import { checkObject, checkPositive, type Fields } from './field-checks.js';
import { InvalidRequest, refuse } from './invalid-request.js';
import type { RequestLimits } from './request-limits.js';

const isOperationName = (name: unknown): name is OperationName =>
  typeof name === 'string' && Object.hasOwn(OPERATIONS, name);

/** Returns the fields of the operation itself. */
function checkOrder({ follows, ...others }: Fields): Fields {
  checkPositive(follows, 'follows');
  return others;
}

/**
 * Checks one request that came off the wire, strictly: every field known, of its type and within its limit. The
 * answer is `value` itself, not a copy. Written by hand because it stands in the way of every operation
 * (docs/internals/decisions/0008-wire-validation.md).
 */
export function parseRequest(value: unknown, limits: RequestLimits): ClientRequest | InvalidRequest {
  try {
    const fields = checkObject(value, 'request');
    const operation = fields['op'];
    if (!isOperationName(operation)) refuse('op', 'unknown operation');
    const hasOrder = fields['follows'] !== undefined && isOrderedWrite(operation);
    OPERATIONS[operation].check(hasOrder ? checkOrder(fields) : fields, limits);
    // Every field that the operation's type names has been checked, and there are no others.
    return fields as ClientRequest;
  } catch (error) {
    if (error instanceof InvalidRequest) return error;
    throw error;
  }
}
