import { ByteCounter, ByteWriter, type ByteSink } from '../codec/byte-sink.js';
import { textAt } from '../codec/byte-source.js';

/** The section byte, then the bytes of `name`. */
export const namedKey = (section: number, name: string): Uint8Array =>
  Uint8Array.of(section, ...Array.from(name, (character) => character.charCodeAt(0)));

export const nameOfKey = (key: Uint8Array, start: number = 1): string => textAt(key, start, key.length - start);

export function rowValue(encode: (sink: ByteSink) => void): Uint8Array {
  const counter = new ByteCounter();
  encode(counter);
  const writer = new ByteWriter(counter.size);
  encode(writer);
  return writer.finish();
}
