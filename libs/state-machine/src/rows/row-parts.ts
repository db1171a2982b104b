import { ByteCounter, ByteWriter, type ByteSink } from '../codec/byte-sink.js';
import { ByteSource } from '../codec/byte-source.js';
import { checkRows } from './corrupt-state-rows.js';
import type { StateRow } from './state-rows.js';

/** An encoding longer than this is split into several rows, called parts. */
export const MAX_PART_BYTES = 256 * 1024;
const PART_NUMBER_BYTES = 2;

/** An encoder whose output may need several rows. */
export type Encode = (sink: ByteSink) => void;

/** How many rows the bytes take. */
export const partCount = (encode: Encode): number => Math.ceil(framedSize(encode).total / MAX_PART_BYTES);

/** Splits a length-prefixed encoding into rows. Each row's key is `prefix` followed by the part number. */
export function* partRows(prefix: Uint8Array, encode: Encode): IterableIterator<StateRow> {
  const { body, total } = framedSize(encode);
  const writer = new ByteWriter(total);
  writer.varint(body);
  encode(writer);
  const bytes = writer.finish();
  if (total <= MAX_PART_BYTES) yield { key: partKey(prefix, 0), value: bytes };
  else
    for (let start = 0, part = 0; start < total; start += MAX_PART_BYTES, part += 1) {
      yield { key: partKey(prefix, part), value: bytes.slice(start, start + MAX_PART_BYTES) };
    }
}

export function partKey(prefix: Uint8Array, part: number): Uint8Array {
  const writer = new ByteWriter(prefix.length + PART_NUMBER_BYTES);
  writer.rest(prefix);
  writer.uint16(part);
  return writer.finish();
}

function framedSize(encode: Encode): { readonly body: number; readonly total: number } {
  const counter = new ByteCounter();
  encode(counter);
  const body = counter.size;
  counter.varint(body);
  return { body, total: counter.size };
}

type JoinedParts = { readonly prefix: ByteSource; readonly body: ByteSource };
type PendingParts = { readonly prefix: Uint8Array; readonly parts: Uint8Array[]; missing: number };

/** Reassembles the rows of `partRows`, which must be added in key order. */
export class PartJoiner {
  #pending: PendingParts | null = null;

  /** Returns the complete encoding after its last part, else null. @throws CorruptStateRows for an unexpected part */
  add({ key, value }: StateRow): JoinedParts | null {
    checkRows(key.length > PART_NUMBER_BYTES, 'the key of a part is too short');
    const prefix = key.subarray(0, key.length - PART_NUMBER_BYTES);
    const part = new ByteSource(key.subarray(prefix.length)).uint16();
    if (part === 0) return this.#begin(prefix, value);
    const pending = this.#pending;
    checkRows(pending !== null && equal(pending.prefix, prefix), 'a part without those before it');
    checkRows(part === pending.parts.length, `part ${part} after ${pending.parts.length} parts`);
    checkRows(
      value.length === Math.min(pending.missing, MAX_PART_BYTES),
      'a part of another length than it should have',
    );
    pending.parts.push(new Uint8Array(value));
    pending.missing -= value.length;
    if (pending.missing > 0) return null;
    this.#pending = null;
    return { prefix: new ByteSource(pending.prefix), body: bodyOf(concatenated(pending.parts)) };
  }

  /** @throws CorruptStateRows when parts are missing */
  finish(): void {
    checkRows(this.#pending === null, 'parts are missing at the end');
  }

  #begin(prefix: Uint8Array, value: Uint8Array): JoinedParts | null {
    this.finish();
    const source = new ByteSource(value);
    const missing = source.varint() - source.remaining;
    if (missing === 0) return { prefix: new ByteSource(prefix), body: source };
    checkRows(missing > 0 && value.length === MAX_PART_BYTES, 'a first part of another length than it should have');
    this.#pending = { prefix: new Uint8Array(prefix), parts: [new Uint8Array(value)], missing };
    return null;
  }
}

function bodyOf(bytes: Uint8Array): ByteSource {
  const source = new ByteSource(bytes);
  source.varint();
  return source;
}

function concatenated(parts: readonly Uint8Array[]): Uint8Array {
  const size = parts.reduce((sum, part) => sum + part.length, 0);
  const writer = new ByteWriter(size);
  for (const part of parts) writer.rest(part);
  return writer.finish();
}

const equal = (left: Uint8Array, right: Uint8Array): boolean =>
  left.length === right.length && left.every((byte, index) => byte === right[index]);
