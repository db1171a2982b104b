import { invariant, logIndex, term, type HardState, type LogPosition } from '@latchkey/raft';
import type { PersistBatch } from '@latchkey/replica';
import { newGeneration, type Generation } from '../checkpoint/generation.js';
import type { RecordFile } from '../file/record-file.js';
import { jsonRecord, type StoredRecord } from '../file/records.js';
import { corruption } from '../file/store-errors.js';

/** Sorts right after the newest entry, so an append usually changes a single leaf page. */
const HEAD_KEY = Buffer.from('head');

export type LogEnd = { readonly hardState: HardState; readonly lastIndex: number };

/** A file of the append-only log. */
export type Segment = {
  readonly id: string;
  readonly sizeBytes: number;
  /** The log's last index when the segment began. */
  readonly indexBefore: number;
  /** The end of its records. Null while it may grow, which only the last segment can. */
  readonly sealedBytes: number | null;
};

/**
 * Defines what is live: the entries in (base, lastIndex], the segments that continue them, and one generation of state rows. The rest
 * is garbage. The records of an unsealed segment have a newer hard state.
 */
export type LogHead = LogEnd & {
  readonly base: LogPosition;
  readonly generation: Generation;
  /** Only in format 2. */
  readonly segments?: readonly Segment[];
  /** No segment with a higher number has a record, unless this head is an old copy. Absent: 0. */
  readonly lastSegmentNumber?: number;
};

/** The index that the batch's entries follow. */
export function keptIndexOf({ truncateFrom, entries }: PersistBatch, end: LogEnd, base: () => LogPosition): number {
  invariant(truncateFrom === null || truncateFrom > base().index, 'a compacted entry was truncated');
  const keptIndex = Math.min(end.lastIndex, (truncateFrom ?? Infinity) - 1);
  const areConsecutive = entries.every((entry, at) => entry.index === keptIndex + 1 + at);
  invariant(areConsecutive, 'appended entries do not follow the end of the log');
  return keptIndex;
}

export function emptyHead(): LogHead {
  return {
    hardState: { currentTerm: term(0), votedFor: null },
    base: { index: logIndex(0), term: term(0) },
    lastIndex: 0,
    generation: newGeneration(),
  };
}

export function headRecord(head: LogHead): StoredRecord {
  return jsonRecord(HEAD_KEY, head);
}

export function hasHead(log: RecordFile): boolean {
  return log.get(HEAD_KEY) !== null;
}

export function readHead(log: RecordFile): LogHead {
  const head = log.getJson(HEAD_KEY);
  if (head === null) throw corruption(log.path, 'the head of the log is missing');
  // The checksum shows that headRecord wrote it.
  return head as LogHead;
}
