// A log entry holds one batch, or from behaviour 7 on a group of them (decision 1):
//
//     behaviour u8 | GROUP_TAG u8 | size u16, body of a batch | size u16, body of a batch | …
import { isBehaviour, type Behaviour } from '../migrations/behaviour-flags.js';
import { SINCE } from '../migrations/rules.js';
import type { CommandBatch } from '../commands.js';
import { ByteWriter } from './byte-sink.js';
import { ByteSource, MalformedCommandBatch } from './byte-source.js';
import { bodySize, decodeBody, encodeBody } from './command-batch-codec.js';

/** In place of a batch's origin type. */
const GROUP_TAG = 65;
const HEADER_BYTES = 2;
const SIZE_BYTES = 2;
export const MAX_GROUP_BYTES = 2 ** 16;

/** The batches of one log entry. Null stands for one that cannot be decoded. */
export type EntryBatches = readonly (CommandBatch | null)[];

/** Encodes batches for one log entry as they arrive, in an array that it reuses. */
export class BatchGroup {
  readonly #bytes = new Uint8Array(MAX_GROUP_BYTES);
  #end = HEADER_BYTES;
  #count = 0;

  /** Returns false if the batch does not fit. @throws as `encodeCommandBatch` does, and leaves the group as it was */
  add(batch: CommandBatch): boolean {
    const size = bodySize(batch);
    const end = this.#end + SIZE_BYTES + size;
    if (end > MAX_GROUP_BYTES) return false;
    const writer = new ByteWriter(this.#bytes, this.#end);
    writer.uint16(size);
    encodeBody(writer, batch);
    this.#end = end;
    this.#count += 1;
    return true;
  }

  /** Empties the group. The result is valid until the next `add`. A single batch gets the form that every behaviour has. */
  take(behaviour: Behaviour): Uint8Array {
    const entry = this.#bytes.subarray(this.#count === 1 ? HEADER_BYTES + SIZE_BYTES - 1 : 0, this.#end);
    this.#bytes[1] = GROUP_TAG;
    entry[0] = behaviour;
    this.#end = HEADER_BYTES;
    this.#count = 0;
    return entry;
  }
}

/** A malformed batch does not affect the others of its group. Values may be views, as with `decodeBody`. */
export function decodeEntry(bytes: Uint8Array): EntryBatches {
  const behaviour = bytes[0];
  if (!isBehaviour(behaviour)) return [null];
  const source = new ByteSource(bytes);
  source.byte();
  if (behaviour < SINCE.batchGroups || bytes[1] !== GROUP_TAG) return [bodyOrNull(source, source.remaining)];
  source.byte();
  const batches: (CommandBatch | null)[] = [];
  do {
    const size = source.remaining < SIZE_BYTES ? Infinity : source.uint16();
    if (size > source.remaining) return [null];
    batches.push(bodyOrNull(source, size));
  } while (source.remaining > 0);
  return batches;
}

function bodyOrNull(source: ByteSource, size: number): CommandBatch | null {
  const after = source.remaining - size;
  try {
    return decodeBody(source, size);
  } catch (error) {
    if (!(error instanceof MalformedCommandBatch)) throw error;
    source.seekFromEnd(after);
    return null;
  }
}
