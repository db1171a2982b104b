import { MAX_CHANGE_KEYS, MAX_JSON_DEPTH } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { collect, jsonChunks, NestedTooDeep } from './json-chunks.js';

/** The fields of a request that take any JSON, and store it. */
const VALUE_FIELDS = ['value', 'schema'];

/** A value of a large request, as it will be stored; see `configBytes`. */
export class EncodedValue {
  /** @param bytes null if it is nested too deeply */
  constructor(readonly bytes: Uint8Array | null) {}
}

/** Replaces the lists and objects that a parsed request stores by `EncodedValue`s, so that no handler has to walk or keep them. */
export function* encodeValues(request: unknown): Steps {
  yield* encodeFields(request);
  const changes: unknown = Object(request).changes;
  if (!Array.isArray(changes) || changes.length > MAX_CHANGE_KEYS) return;
  for (const change of changes) yield* encodeFields(change);
}

function* encodeFields(fields: unknown): Steps {
  if (typeof fields !== 'object' || fields === null) return;
  for (const name of VALUE_FIELDS) {
    const value: unknown = Reflect.get(fields, name);
    if (typeof value === 'object' && value !== null) Reflect.set(fields, name, new EncodedValue(yield* bytesOf(value)));
  }
}

function* bytesOf(value: object): Steps<Uint8Array | null> {
  try {
    return Buffer.concat(yield* collect(jsonChunks(value, MAX_JSON_DEPTH), (chunk) => Buffer.from(chunk)));
  } catch (error) {
    if (error instanceof NestedTooDeep) return null;
    throw error;
  }
}
