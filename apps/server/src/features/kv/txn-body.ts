import { MAX_TXN_DEPTH, MAX_TXN_TREE_OPERATIONS } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { isWide } from '../../json/json-outline.js';
import { bytesOfJson } from './json-shapes.js';

/**
 * The JSON of `POST /v1/txn` as a request of the client wire, to be checked there: texts become bytes, and a range may be
 * written flat (`{"op": "delete", "key": "a"}`) or as on the wire (`"range": {"key": "a"}`).
 */
export function txnOfJson(body: Fields, depth = 0, room: Room = { count: MAX_TXN_TREE_OPERATIONS }): Fields {
  if (depth > MAX_TXN_DEPTH)
    throw wireError('INVALID_ARGUMENT', `transactions are nested more than ${MAX_TXN_DEPTH} deep`, {
      field: 'success',
    });
  const { compare = [], success = [], failure = [], ...others } = body;
  return {
    ...others,
    compare: mapped(compare, room, comparisonOfJson),
    success: mapped(success, room, (operation) => operationOfJson(operation, depth, room)),
    failure: mapped(failure, room, (operation) => operationOfJson(operation, depth, room)),
  };
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * How many more comparisons and operations are worth converting. Below zero, the wire's validation refuses the request
 * before it gets further.
 */
type Room = { count: number };

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Converts the items of a list. Anything malformed is left for the wire's own validation, which names it. */
function mapped(list: unknown, room: Room, change: (item: Fields) => Fields): unknown {
  if (!Array.isArray(list)) return list;
  room.count -= list.length;
  if (room.count < 0) return list;
  return list.map((item: unknown) => {
    if (room.count >= 0 && isWide(item)) room.count = -1;
    return room.count >= 0 && isFields(item) ? change(item) : item;
  });
}

function operationOfJson(operation: Fields, depth: number, room: Room): Fields {
  switch (operation['op']) {
    case 'put': {
      const { value, valueBase64, ...others } = operation;
      return { ...others, value: bytesOfJson({ value, valueBase64 }) };
    }
    case 'txn':
      return txnOfJson(operation, depth + 1, room);
    default:
      return withRange(operation);
  }
}

function comparisonOfJson(comparison: Fields): Fields {
  const { operandBase64, ...others } = withRange(comparison);
  if (others['target'] !== 'value') return { ...others, ...(operandBase64 === undefined ? {} : { operandBase64 }) };
  return { ...others, operand: bytesOfJson({ value: others['operand'], valueBase64: operandBase64 }) };
}

function withRange(fields: Fields): Fields {
  if (fields['range'] !== undefined) return fields;
  const { key, prefix, from, to, ...others } = fields;
  const range = Object.fromEntries(
    Object.entries({ key, prefix, from, to }).filter(([, value]) => value !== undefined),
  );
  return { ...others, range };
}
