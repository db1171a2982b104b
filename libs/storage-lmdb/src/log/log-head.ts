import { logIndex, term, type HardState, type LogPosition } from '@latchkey/raft';
import { newGeneration, type Generation } from '../checkpoint/generation.js';
import type { RecordFile } from '../file/record-file.js';
import { jsonRecord, type StoredRecord } from '../file/records.js';
import { corruption } from '../file/store-errors.js';

/** Sorts right after the newest entry, so an append usually changes a single leaf page. */
const HEAD_KEY = Buffer.from('head');

/** Defines what is live: the entries in (base, lastIndex] and one generation of state rows. The rest is garbage. */
export type LogHead = {
  readonly hardState: HardState;
  readonly base: LogPosition;
  readonly lastIndex: number;
  readonly generation: Generation;
};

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
