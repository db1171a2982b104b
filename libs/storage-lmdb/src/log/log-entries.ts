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

function entryKey(index: number): Buffer {
  const key = Buffer.alloc(HEADER_BYTES, ENTRY_TAG);
  key.writeDoubleBE(index, 1);
  return key;
}

export function entryRecord(entry: LogEntry): StoredRecord {
  const value = Buffer.allocUnsafe(entryByteLength(entry));
  writeEntry(entry, value, 0);
  return record(entryKey(entry.index), value);
}

export const entryByteLength = (entry: LogEntry): number => HEADER_BYTES + payloadOf(entry).length;

/** Writes the value of an entry, and returns the position after it. */
export function writeEntry(entry: LogEntry, target: Buffer, start: number): number {
  const payload = payloadOf(entry);
  target[start] = TYPE_TAG[entry.type];
  target.set(payload, target.writeDoubleBE(entry.term, start + 1));
  return start + HEADER_BYTES + payload.length;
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
