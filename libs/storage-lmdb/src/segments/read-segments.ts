import type { LogEntry } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { corruption } from '../file/store-errors.js';
import { decodeEntry } from '../log/log-entries.js';
import type { LogEnd, LogHead, Segment } from '../log/log-head.js';
import type { Disk } from './disk.js';
import {
  decodeRecord,
  hasHeader,
  idOfSegmentName,
  numberOfSegment,
  recordAt,
  SECTOR_BYTES,
  segmentName,
} from './segment-format.js';

/** What follows the last whole record of an unsealed segment. `byteCount` reaches to the last sector that is not all zeros. */
export type TornWrite = { readonly file: string; readonly offset: number; readonly byteCount: number };

export type ReadLog = LogEnd & {
  /** From `base.index` + 1 on. */
  readonly entries: readonly LogEntry[];
  /** The last record of a segment that was not sealed. It is whole, but its sync may have failed or never ended. */
  readonly doubtful: { readonly record: Buffer; readonly offset: number; readonly indexBefore: number } | null;
  readonly torn: TornWrite | null;
};

type ReadSegment = { readonly records: readonly Buffer[]; readonly torn: TornWrite | null };

/**
 * The records of one segment. Only the record after the last whole one of an unsealed segment may be torn, and is left out.
 * Damage that leaves no later header in such a segment cannot be told from that.
 * @throws LogStoreError `corrupt` for any other damage
 */
export async function readSegment(disk: Disk, { id, sizeBytes, sealedBytes }: Segment): Promise<ReadSegment> {
  const path = disk.pathOf(segmentName(id));
  const file = await disk.read(segmentName(id)).catch((error: unknown) => {
    throw new LogStoreError('unavailable', `cannot read ${path}: ${messageOf(error)}`, { cause: error });
  });
  if (file === null) throw corruption(path, 'the file is missing');
  if (file.length < sizeBytes) throw corruption(path, `it is truncated to ${file.length} of ${sizeBytes} bytes`);
  const records: Buffer[] = [];
  for (let offset = 0; offset < (sealedBytes ?? sizeBytes);) {
    const record = recordAt(file, { id, offset });
    if (record === null && sealedBytes === null && !hasLaterHeader(file, id, offset)) {
      const byteCount = writtenBytes(file.subarray(offset));
      return { records, torn: byteCount === 0 ? null : { file: path, offset, byteCount } };
    }
    if (record === null) throw corruption(path, `checksum mismatch in the record at byte ${offset}`);
    records.push(record);
    offset += record.length;
  }
  return { records, torn: null };
}

/** The length without the sectors of zeros at the end. */
function writtenBytes(bytes: Buffer): number {
  const zeros = Buffer.alloc(SECTOR_BYTES);
  let end = bytes.length;
  while (end >= SECTOR_BYTES && zeros.compare(bytes, end - SECTOR_BYTES, end) === 0) end -= SECTOR_BYTES;
  return end;
}

/** A record is written only after the one before it is durable, so a later header shows that the damaged one was whole. */
function hasLaterHeader(file: Buffer, id: string, damagedOffset: number): boolean {
  for (let offset = damagedOffset + SECTOR_BYTES; offset < file.length; offset += SECTOR_BYTES)
    if (hasHeader(file, { id, offset })) return true;
  return false;
}

/**
 * A segment gets its first record after the head has named it. Without this check, an old copy of `log.mdb` would pass for a shorter log,
 * and the segments that it does not name would be deleted.
 * @throws LogStoreError `corrupt`
 */
export async function assertHeadIsCurrent(disk: Disk, currentHead: () => LogHead): Promise<void> {
  const isNewer = (id: string): boolean => {
    const { segments = [], lastSegmentNumber = 0 } = currentHead();
    return numberOfSegment(id) > lastSegmentNumber && !segments.some((named) => named.id === id);
  };
  for (const id of (await disk.list()).flatMap((name) => idOfSegmentName(name) ?? []).filter(isNewer)) {
    const file = await disk.read(segmentName(id));
    if (file !== null && hasHeader(file, { id, offset: 0 }) && isNewer(id))
      throw corruption(disk.pathOf('log.mdb'), `it is older than ${segmentName(id)}`);
  }
}

/**
 * Replays the segments on the entries that LMDB holds.
 * @param older the entries from `head.base.index` + 1 to `head.lastIndex`
 * @throws LogStoreError
 */
export async function readLog(disk: Disk, head: LogHead, older: readonly LogEntry[]): Promise<ReadLog> {
  const { base, segments = [] } = head;
  const entries = [...older];
  let { hardState, lastIndex } = head;
  let doubtful: ReadLog['doubtful'] = null;
  let torn: TornWrite | null = null;
  const keepThrough = (index: number, { id }: Segment): void => {
    if (index > Math.max(lastIndex, base.index))
      throw corruption(disk.pathOf(segmentName(id)), `the entries before ${index + 1} are missing`);
    entries.length = Math.max(0, index - base.index);
    lastIndex = index;
  };
  for (const segment of segments) {
    keepThrough(segment.indexBefore, segment);
    let offset = 0;
    const read = await readSegment(disk, segment);
    torn ??= read.torn;
    for (const bytes of read.records) {
      const record = decodeRecord(bytes);
      // The head is written whenever a segment is sealed, and a snapshot may have brought a newer term with it.
      if (segment.sealedBytes === null) {
        ({ hardState } = record);
        doubtful = { record: bytes, offset, indexBefore: lastIndex };
      }
      keepThrough(record.keptIndex, segment);
      for (const entry of record.entries) {
        lastIndex += 1;
        // A copy, because a view would keep the whole segment in memory.
        if (lastIndex > base.index) entries.push(decodeEntry(Buffer.from(new Uint8Array(entry).buffer), lastIndex));
      }
      offset += bytes.length;
    }
  }
  return { hardState, lastIndex, entries, doubtful, torn };
}
