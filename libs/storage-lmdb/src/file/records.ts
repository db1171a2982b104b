import { crc32 } from 'node:zlib';

/** LMDB has no checksums. Each record keeps a CRC-32 of its key and value in the version field that lmdb-js offers. */
export type StoredRecord = { readonly key: Buffer; readonly value: Buffer; readonly checksum: number };

/** A record to write, or a key to delete. */
export type Change = StoredRecord | { readonly key: Buffer; readonly value: null };

/** `end` is exclusive. */
export type KeyRange = { readonly start: Buffer; readonly end: Buffer };

export const bytesOf = (changes: readonly Change[]): number =>
  changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);

export function record(key: Buffer, value: Buffer): StoredRecord {
  // zlib may answer 0 instead of the running checksum for an empty buffer.
  return { key, value, checksum: value.length === 0 ? crc32(key) : crc32(value, crc32(key)) };
}

export function jsonRecord(key: Buffer, value: object): StoredRecord {
  return record(key, Buffer.from(JSON.stringify(value)));
}

/** A plain view, because callers expect `slice` to copy and a Buffer's does not. */
export function bytesFrom(buffer: Buffer, start: number): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset + start, buffer.length - start);
}
