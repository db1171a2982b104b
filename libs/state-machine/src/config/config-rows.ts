import { ByteCounter, ByteWriter, type ByteSink } from '../codec/byte-sink.js';
import { textAt } from '../codec/byte-source.js';

/** The section byte, then the bytes of `name`. */
export function namedKey(section: number, name: string): Uint8Array {
  const key = new Uint8Array(1 + name.length);
  key[0] = section;
  for (let at = 0; at < name.length; at += 1) key[at + 1] = name.charCodeAt(at);
  return key;
}

export const nameOfKey = (key: Uint8Array, start: number = 1): string => textAt(key, start, key.length - start);

export function rowValue(encode: (sink: ByteSink) => void): Uint8Array {
  const counter = new ByteCounter();
  encode(counter);
  const writer = new ByteWriter(counter.size);
  encode(writer);
  return writer.finish();
}
