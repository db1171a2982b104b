// Parts that commands, outcomes and rows encode alike. Every decoder throws MalformedCommandBatch.
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../limits.js';
import type { ByteSink } from './byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from './byte-source.js';

export const KEY_LENGTH = { minLength: 1, maxLength: MAX_KEY_BYTES };
export const NAME_LENGTH = { minLength: 0, maxLength: MAX_KEY_BYTES };
export const TEXT_LENGTH = { minLength: 0, maxLength: MAX_VALUE_BYTES };

/** Reads a one-byte index, and returns that element of `values`. */
export function decodeChoice<Value>(source: ByteSource, values: readonly Value[]): Value {
  const value = values[source.byte()];
  if (value === undefined) throw new MalformedCommandBatch(`not one of ${values.join(', ')}`);
  return value;
}

export function decodeFlags(source: ByteSource, all: number): number {
  const flags = source.byte();
  if (flags > all) throw new MalformedCommandBatch(`unknown flags: ${flags}`);
  return flags;
}

export const decodeFlag = (source: ByteSource): boolean => decodeFlags(source, 1) === 1;

export function encodePresence<Value>(sink: ByteSink, value: Value | null): value is Value {
  sink.byte(Number(value !== null));
  return value !== null;
}

/** Reads a length-prefixed list. Does not preallocate, so a corrupt length cannot cause a large allocation. */
export function decodeList<Element>(source: ByteSource, decodeElement: (source: ByteSource) => Element): Element[] {
  const elements: Element[] = [];
  for (let left = source.varint(); left > 0; left -= 1) elements.push(decodeElement(source));
  return elements;
}

export function encodeNames(sink: ByteSink, names: readonly string[]): void {
  sink.varint(names.length);
  for (const name of names) sink.text(name);
}

const decodeName = (source: ByteSource): string => source.text(NAME_LENGTH);
export const decodeNames = (source: ByteSource): string[] => decodeList(source, decodeName);
