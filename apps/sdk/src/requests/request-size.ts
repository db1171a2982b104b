import { MAX_JSON_DEPTH } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';

/**
 * The size limit of one request. A node closes a connection whose frame exceeds its limit, and a retry would fail the
 * same way.
 */
export const MAX_REQUEST_ESTIMATED_BYTES = 2 * 1024 * 1024;
/**
 * The nesting limit: one level for the request, plus the deepest owner in it. Nodes refuse much deeper data as a
 * malformed frame.
 */
const MAX_DEPTH = 1 + MAX_JSON_DEPTH;
/** The most fields that the wire format can encode in one object. */
const MAX_FIELDS = 65_535;

const SCALAR_BYTES = 8;
const UTF8_BYTES_PER_UNIT = 3;
/** Matches half of a surrogate pair, which UTF-8 cannot encode. */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** How sizes are estimated. `headBytes` is the size of the header of a string, byte string, list or map. */
type Measure = { readonly headBytes: number; readonly textBytes: (text: string) => number };

const encoder = new TextEncoder();
const QUICK: Measure = { headBytes: 8, textBytes: (text) => text.length * UTF8_BYTES_PER_UNIT };
const CLOSE: Measure = { headBytes: 4, textBytes: (text) => encoder.encode(text).length };

/**
 * About how many bytes a request takes on the wire. Refuses what a node could not read, before it spoils a frame that it shares with
 * other requests.
 * @throws InvalidArgumentError naming the field
 */
export function requestSize(request: object): number {
  const estimate = sizeOf(request, '', 0, QUICK);
  // A request of mostly text is far smaller than the quick estimate, and may be within the node's limits.
  const bytes = estimate <= MAX_REQUEST_ESTIMATED_BYTES ? estimate : sizeOf(request, '', 0, CLOSE);
  if (bytes <= MAX_REQUEST_ESTIMATED_BYTES) return bytes;
  throw new InvalidArgumentError(`the request is larger than ${MAX_REQUEST_ESTIMATED_BYTES} bytes`, {
    code: 'TOO_LARGE',
  });
}

function sizeOf(value: unknown, field: string, depth: number, measure: Measure): number {
  switch (typeof value) {
    case 'string':
      return sizeOfText(value, field, measure);
    case 'number':
    case 'boolean':
    case 'undefined':
      return SCALAR_BYTES;
    case 'object':
      return sizeOfObject(value, field, depth, measure);
    default:
      throw unsendable(field, `must not be a ${typeof value}`);
  }
}

function sizeOfObject(value: object | null, field: string, depth: number, measure: Measure): number {
  if (value === null) return SCALAR_BYTES;
  if (value instanceof Uint8Array) return measure.headBytes + value.byteLength;
  if (depth >= MAX_DEPTH) throw unsendable(field, 'is nested too deep');
  let bytes = measure.headBytes;
  if (Array.isArray(value)) {
    for (const element of value) bytes += sizeOf(element, field, depth + 1, measure);
    return bytes;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) throw unsendable(field, 'must be plain data');
  const names = Object.keys(value);
  if (names.length > MAX_FIELDS) throw unsendable(field, `must not have more than ${MAX_FIELDS} fields`);
  for (const name of names) {
    const member = (value as Readonly<Record<string, unknown>>)[name];
    // The request's own field names come from the SDK, and need no check.
    bytes += depth === 0 ? measure.headBytes + name.length : sizeOfText(name, field, measure);
    bytes += sizeOf(member, depth === 0 ? name : field, depth + 1, measure);
  }
  return bytes;
}

function sizeOfText(text: string, field: string, measure: Measure): number {
  if (LONE_SURROGATE.test(text)) throw unsendable(field, 'is not well-formed text');
  return measure.headBytes + measure.textBytes(text);
}

function unsendable(field: string, what: string): InvalidArgumentError {
  return new InvalidArgumentError(`${field} ${what}`, { details: { field } });
}
