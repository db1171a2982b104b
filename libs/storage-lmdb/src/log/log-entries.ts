import { logIndex, term, type LogEntry, type Membership } from '@latchkey/raft';
import type { RecordFile } from '../file/record-file.js';
import { bytesFrom, record, type KeyRange, type StoredRecord } from '../file/records.js';
import { corruption } from '../file/store-errors.js';
import type { LogHead } from './log-head.js';

/** Key: "e" and the index. Value: the type, the term and the payload. */
const ENTRY_TAG = 0x65;
const TYPE_TAG = { noop: 0, command: 1, membership: 2 } as const;
/** A tag and a big-endian double, which sorts bytewise for numbers that are not negative. */
const HEADER_BYTES = 9;
const NO_PAYLOAD = new Uint8Array(0);

function tagged(tag: number, number: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + payload.length);
  bytes[0] = tag;
  bytes.writeDoubleBE(number, 1);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

function entryKey(index: number): Buffer {
  return tagged(ENTRY_TAG, index, NO_PAYLOAD);
}

export function entryRecord(entry: LogEntry): StoredRecord {
  return record(entryKey(entry.index), tagged(TYPE_TAG[entry.type], entry.term, payloadOf(entry)));
}

/** The value of an entry in two parts, so that a segment copies the payload only once. */
export function entryParts(entry: LogEntry): readonly [head: Buffer, payload: Uint8Array] {
  return [tagged(TYPE_TAG[entry.type], entry.term, NO_PAYLOAD), payloadOf(entry)];
}

function payloadOf(entry: LogEntry): Uint8Array {
  if (entry.type === 'command') return entry.data;
  return entry.type === 'membership' ? Buffer.from(JSON.stringify(entry.membership)) : NO_PAYLOAD;
}

/** @throws LogStoreError `corrupt` if the entry is missing or damaged */
export function readEntryBytes(log: RecordFile, index: number): Buffer {
  const found = log.get(entryKey(index));
  if (found === null) throw corruption(log.path, `log entry ${index} is missing`);
  return found.value;
}

export function decodeEntry(bytes: Buffer, index: number): LogEntry {
  const position = { index: logIndex(index), term: term(bytes.readDoubleBE(1)) };
  if (bytes[0] === TYPE_TAG.noop) return { type: 'noop', ...position };
  if (bytes[0] === TYPE_TAG.command) return { type: 'command', ...position, data: bytesFrom(bytes, HEADER_BYTES) };
  // The checksum shows that entryRecord wrote it.
  const membership = JSON.parse(bytes.toString('utf8', HEADER_BYTES)) as Membership;
  return { type: 'membership', ...position, membership };
}

export function readEntries(log: RecordFile, { base, lastIndex }: LogHead): LogEntry[] {
  const indexes = Array.from({ length: Math.max(0, lastIndex - base.index) }, (_, at) => base.index + 1 + at);
  return indexes.map((index) => decodeEntry(readEntryBytes(log, index), index));
}

/** Entries that were compacted or truncated. */
export function garbageEntries({ base, lastIndex }: LogHead): KeyRange[] {
  return [
    { start: entryKey(0), end: entryKey(base.index + 1) },
    { start: entryKey(lastIndex + 1), end: entryKey(Infinity) },
  ];
}
