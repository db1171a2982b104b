import type { KeyRecord } from '../mvcc/key-record.js';
import type { OperationOutcome, Outcome } from '../outcomes.js';
import { valueBytes } from '../mvcc/stored-record.js';

/** The approximate memory of a record, excluding its value. */
export const RECORD_BYTES = 100;

const recordBytes = (record: KeyRecord): number => RECORD_BYTES + valueBytes(record);
const keyBytes = ({ key }: KeyRecord): number => key.length;

/** The size of the records that an outcome contains, and so keeps in memory. Excludes their keys. */
export const outcomeBytes = (outcome: Outcome | OperationOutcome): number => sumOfRecords(outcome, recordBytes);

/** The size of those records' keys. A checkpoint stores a copy per outcome, and so does a node restored from it. */
export const outcomeKeyBytes = (outcome: Outcome | OperationOutcome): number => sumOfRecords(outcome, keyBytes);

function sumOfRecords(outcome: Outcome | OperationOutcome, bytesOf: (record: KeyRecord) => number): number {
  const sumOf = (records: readonly KeyRecord[]): number => records.reduce((sum, record) => sum + bytesOf(record), 0);
  switch (outcome.type) {
    case 'put':
      return outcome.previous === null ? 0 : bytesOf(outcome.previous);
    case 'deleted':
      return sumOf(outcome.previous);
    case 'range':
      return sumOf(outcome.records);
    case 'transaction':
      return outcome.responses.reduce((sum, response) => sum + sumOfRecords(response, bytesOf), 0);
    case 'held':
      return bytesOf(outcome.holder.record);
    case 'evicted':
      return outcome.holder === null ? 0 : bytesOf(outcome.holder.record);
    default:
      return 0;
  }
}
