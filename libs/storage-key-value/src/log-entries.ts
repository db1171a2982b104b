import { logIndex, term, type LogEntry, type Membership } from '@latchkey/raft';
import type { Connection } from './connection.js';
import type { Head } from './head.js';
import { bytesFrom, corruption, payloadOf, record, type KeyRange, type StoredRecord } from './records.js';

/** Key: "e" and the index. Payload: the type, the term and the data. */
const ENTRY_TAG = 0x65;
const TYPE_TAG = { noop: 0, command: 1, membership: 2 } as const;
/** A tag and a big-endian double, which sorts bytewise for numbers that are not negative. */
const HEADER_BYTES = 9;

function tagged(tag: number, number: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES, tag);
  bytes.writeDoubleBE(number, 1);
  return bytes;
}

const entryKey = (index: number): Buffer => tagged(ENTRY_TAG, index);

export function entryRecord(entry: LogEntry): StoredRecord {
  const [key, header] = [entryKey(entry.index), tagged(TYPE_TAG[entry.type], entry.term)];
  if (entry.type === 'noop') return record(key, header);
  return record(key, header, entry.type === 'command' ? entry.data : Buffer.from(JSON.stringify(entry.membership)));
}

function entryOf(found: StoredRecord): LogEntry {
  const bytes = payloadOf(found);
  const position = { index: logIndex(found.key.readDoubleBE(1)), term: term(bytes.readDoubleBE(1)) };
  if (bytes[0] === TYPE_TAG.noop) return { type: 'noop', ...position };
  if (bytes[0] === TYPE_TAG.command) return { type: 'command', ...position, data: bytesFrom(bytes, HEADER_BYTES) };
  // The checksum shows that entryRecord wrote it.
  return {
    type: 'membership',
    ...position,
    membership: JSON.parse(bytes.toString('utf8', HEADER_BYTES)) as Membership,
  };
}

/** At least one entry, from `firstIndex` on. @throws LogStoreError `corrupt` if one is missing or damaged */
export async function readEntries(
  connection: Connection,
  { firstIndex, lastIndex }: { readonly firstIndex: number; readonly lastIndex: number },
  maxBytes?: number,
): Promise<LogEntry[]> {
  const records = await connection.scan({ start: entryKey(firstIndex), end: entryKey(lastIndex + 1) }, maxBytes);
  const entries = records.map(entryOf);
  const gap = entries.length === 0 ? 0 : entries.findIndex(({ index }, at) => index !== firstIndex + at);
  if (gap !== -1) throw corruption(`log entry ${firstIndex + gap} is missing`);
  return entries;
}

/** Entries that were compacted or truncated. */
export function garbageEntries({ base, lastIndex }: Head): KeyRange[] {
  return [
    { start: entryKey(0), end: entryKey(base.index + 1) },
    { start: entryKey(lastIndex + 1), end: entryKey(Infinity) },
  ];
}
