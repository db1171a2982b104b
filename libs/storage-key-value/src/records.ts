import { crc32 } from 'node:zlib';
import { LogStoreError } from '@latchkey/replica';

/** A stored value is a CRC-32 of the key and the payload, followed by the payload. */
export type StoredRecord = { readonly key: Buffer; readonly value: Buffer };

/** `end` is exclusive. */
export type KeyRange = { readonly start: Buffer; readonly end: Buffer };

const CHECKSUM_BYTES = 4;

export function record(key: Buffer, ...payload: readonly Uint8Array[]): StoredRecord {
  const value = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), ...payload]);
  value.writeUInt32BE(crc32(value.subarray(CHECKSUM_BYTES), crc32(key)));
  return { key, value };
}

export function isIntact({ key, value }: StoredRecord): boolean {
  return value.length > CHECKSUM_BYTES && value.readUInt32BE() === crc32(value.subarray(CHECKSUM_BYTES), crc32(key));
}

/** @throws LogStoreError `corrupt` */
export function payloadOf(found: StoredRecord): Buffer {
  if (!isIntact(found)) throw corruption(`the value of key 0x${found.key.toString('hex', 0, 64)} has a wrong checksum`);
  return found.value.subarray(CHECKSUM_BYTES);
}

export function jsonRecord(key: Buffer, value: object): StoredRecord {
  return record(key, Buffer.from(JSON.stringify(value)));
}

/** @throws LogStoreError `corrupt` */
export function jsonOf(key: Buffer, value: Buffer | null | undefined): unknown {
  if (value === null || value === undefined) throw corruption(`the key "${key.toString()}" is missing`);
  return JSON.parse(payloadOf({ key, value }).toString());
}

/** The smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

/** A plain view, because callers expect `slice` to copy and a Buffer's does not. */
export function bytesFrom(buffer: Buffer, start: number): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset + start, buffer.length - start);
}

export function corruption(finding: string): LogStoreError {
  return new LogStoreError('corrupt', `the key-value store is damaged: ${finding}`, {
    summary: 'the store is damaged',
  });
}
