// A segment is a file of zeros, filled from the front with one record for each `persist`. Numbers are big-endian.
//
// Header: 0 CRC-32 of bytes 4 to 24, 4 id of the segment (8), 12 offset of the record (4), 16 length of the body (4), 20 its CRC-32.
// Body:   0 index of the last entry that stays (double), 8 term (double), 16 length of the vote (2), the vote in UTF-8;
//         then each entry as its length (4) and the bytes of `writeEntry`.
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { nodeId, term, type HardState, type LogEntry } from '@latchkey/raft';
import { entryByteLength, writeEntry } from '../log/log-entries.js';

/**
 * Records start at multiples of this. The kernel writes whole pages, so an append also rewrites earlier records with the same bytes. A power
 * failure must leave those intact; see "Assumptions" in docs/internals/decisions/0034-append-only-log.md.
 */
export const SECTOR_BYTES = 512;
export const HEADER_BYTES = 24;
const ID_BYTES = 8;
const VOTE_OFFSET = 18;
const LENGTH_BYTES = 4;
const SEGMENT_NAME = /^log-([0-9a-f]{16})\.segment$/;

/** The entries follow `keptIndex`; what the log held after it is truncated. The hard state is always that after the record. */
export type SegmentRecord<Entry> = {
  readonly keptIndex: number;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
};

/** Where a record is, or would be. */
export type Place = { readonly id: string; readonly offset: number };

/**
 * The segment's number, then random bytes. It stands in every header, so that a user's value cannot pass for a record.
 * @param number one more than `LogHead.lastSegmentNumber`; 0 for a segment that is written before the head names it
 */
export function newSegmentId(number: number): string {
  const id = randomBytes(ID_BYTES);
  id.writeUInt32BE(number);
  return id.toString('hex');
}

export const numberOfSegment = (id: string): number => Buffer.from(id, 'hex').readUInt32BE();
export const segmentName = (id: string): string => `log-${id}.segment`;
export const idOfSegmentName = (name: string): string | undefined => SEGMENT_NAME.exec(name)?.[1];

const padded = (length: number): number => Math.ceil(length / SECTOR_BYTES) * SECTOR_BYTES;

/** Whole sectors. `placeRecord` completes the header. */
export function encodeRecord({ keptIndex, hardState, entries }: SegmentRecord<LogEntry>): Buffer {
  const vote = hardState.votedFor ?? '';
  const voteBytes = Buffer.byteLength(vote);
  const start = HEADER_BYTES + VOTE_OFFSET + voteBytes;
  const end = entries.reduce((sum, entry) => sum + LENGTH_BYTES + entryByteLength(entry), start);
  const bytes = Buffer.allocUnsafe(padded(end)).fill(0, end);
  bytes.writeDoubleBE(keptIndex, HEADER_BYTES);
  bytes.writeDoubleBE(hardState.currentTerm, HEADER_BYTES + 8);
  bytes.writeUInt16BE(voteBytes, HEADER_BYTES + 16);
  bytes.write(vote, HEADER_BYTES + VOTE_OFFSET);
  let at = start;
  for (const entry of entries) at = writeEntry(entry, bytes, bytes.writeUInt32BE(entryByteLength(entry), at));
  bytes.writeUInt32BE(end - HEADER_BYTES, 16);
  bytes.writeUInt32BE(crc32(bytes.subarray(HEADER_BYTES, end)), 20);
  return bytes;
}

/** Makes the record valid at this place, and nowhere else. */
export function placeRecord(bytes: Buffer, { id, offset }: Place): void {
  bytes.write(id, 4, 'hex');
  bytes.writeUInt32BE(offset, 12);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, HEADER_BYTES)), 0);
}

/** Whether the write of a record began here, even if it did not end. */
export function hasHeader(file: Buffer, { id, offset }: Place): boolean {
  return (
    offset + HEADER_BYTES <= file.length &&
    file.readUInt32BE(offset + 12) === offset &&
    file.toString('hex', offset + 4, offset + 4 + ID_BYTES) === id &&
    file.readUInt32BE(offset) === crc32(file.subarray(offset + 4, offset + HEADER_BYTES))
  );
}

/** The sectors of the record at this place; null if there is no whole one. */
export function recordAt(file: Buffer, place: Place): Buffer | null {
  if (!hasHeader(file, place)) return null;
  const { offset } = place;
  const end = offset + HEADER_BYTES + file.readUInt32BE(offset + 16);
  if (padded(end) > file.length) return null;
  const isWhole = file.readUInt32BE(offset + 20) === crc32(file.subarray(offset + HEADER_BYTES, end));
  return isWhole ? file.subarray(offset, padded(end)) : null;
}

/** @param bytes from `recordAt`; the entries are views of them */
export function decodeRecord(bytes: Buffer): SegmentRecord<Buffer> {
  const body = bytes.subarray(HEADER_BYTES, HEADER_BYTES + bytes.readUInt32BE(16));
  const voteEnd = VOTE_OFFSET + body.readUInt16BE(16);
  const votedFor = voteEnd === VOTE_OFFSET ? null : nodeId(body.toString('utf8', VOTE_OFFSET, voteEnd));
  const entries: Buffer[] = [];
  for (let at = voteEnd; at < body.length;) {
    const end = at + LENGTH_BYTES + body.readUInt32BE(at);
    entries.push(body.subarray(at + LENGTH_BYTES, end));
    at = end;
  }
  return { keptIndex: body.readDoubleBE(0), hardState: { currentTerm: term(body.readDoubleBE(8)), votedFor }, entries };
}
