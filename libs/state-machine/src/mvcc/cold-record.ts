import type { Key, LeaseId, Revision } from '../ids.js';
import type { ColdKeyRecord, PastRecord } from './key-record.js';
import { StoredRecord, valueBytes } from './stored-record.js';
import { lengthOfValue, NO_VALUE } from './stored-value.js';

/** The metadata of a record whose value was evicted from memory, and is only in the checkpoint. */
export class ColdRecord implements ColdKeyRecord {
  readonly key: Key;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly leaseId: LeaseId | null;
  readonly updatedAtMs: number;
  readonly valueBytes: number;

  constructor(record: StoredRecord) {
    this.key = record.key;
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.leaseId = record.leaseId;
    this.updatedAtMs = record.updatedAtMs;
    this.valueBytes = lengthOfValue(record.content);
  }

  get value(): null {
    return null;
  }

  /** Undefined distinguishes a cold record from a `StoredRecord`, and from a tombstone, whose content is null. */
  get content(): undefined {
    return undefined;
  }

  withoutValue(): StoredRecord {
    const { key, createRevision, modRevision, version, leaseId, updatedAtMs } = this;
    return new StoredRecord({ key, content: NO_VALUE, createRevision, modRevision, version, leaseId, updatedAtMs });
  }
}

/** Whether the record's value was evicted. Avoids reading `value`, which may unpack a copy on each access. */
export const isCold = (record: PastRecord): record is ColdKeyRecord => record instanceof ColdRecord;

/** The length of the value, whether or not it is in memory. */
export const pastValueBytes = (record: PastRecord): number => (isCold(record) ? record.valueBytes : valueBytes(record));
