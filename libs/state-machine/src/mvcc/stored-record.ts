import type { Key, LeaseId, Revision } from '../ids.js';
import type { KeyRecord } from './key-record.js';
import {
  isSameValue,
  lengthOfValue,
  MAX_PACKED_BYTES,
  NO_VALUE,
  packValue,
  readValue,
  type StoredValue,
} from './stored-value.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';

export type StoredRecordParts = Omit<KeyRecord, 'value'> & { readonly content: StoredValue };

/** The in-memory form of a record. Each access to `value` may unpack a new copy, so read it once. */
export class StoredRecord implements KeyRecord {
  readonly key: Key;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly leaseId: LeaseId | null;
  readonly updatedAtMs: number;
  private kept: StoredValue;
  #isFreed = false;

  constructor(parts: StoredRecordParts) {
    this.key = parts.key;
    this.createRevision = parts.createRevision;
    this.modRevision = parts.modRevision;
    this.version = parts.version;
    this.leaseId = parts.leaseId;
    this.updatedAtMs = parts.updatedAtMs;
    this.kept = parts.content;
  }

  get value(): Uint8Array {
    return readValue(this.kept);
  }

  get content(): StoredValue {
    return this.kept;
  }

  /**
   * Whether the sweep freed this version before it was handed to a checkpoint. An accessor, because the flag differs
   * between nodes and is not part of the record's data.
   */
  get isFreed(): boolean {
    return this.#isFreed;
  }

  set isFreed(isFreed: boolean) {
    this.#isFreed = isFreed;
  }

  /** Packs the value to save memory (see `StoredValue`). Call it for a record that is likely to be long-lived. */
  pack(): void {
    if (typeof this.kept !== 'string' && this.kept.length <= MAX_PACKED_BYTES) this.kept = packValue(this.kept);
  }

  withoutValue(): StoredRecord {
    return this.with(this.key, NO_VALUE);
  }

  /** Returns a copy that uses the given, equal key string, so that versions can share one string. */
  withKey(key: Key): StoredRecord {
    return this.with(key, this.kept);
  }

  private with(key: Key, content: StoredValue): StoredRecord {
    const { createRevision, modRevision, version, leaseId, updatedAtMs } = this;
    return new StoredRecord({ key, content, createRevision, modRevision, version, leaseId, updatedAtMs });
  }
}

/** Whether two records are equal. `pack` must have been called on both, unless they were created packed. */
export const isSameRecord = (left: StoredRecord, right: StoredRecord): boolean =>
  left.key === right.key &&
  left.modRevision === right.modRevision &&
  left.createRevision === right.createRevision &&
  left.version === right.version &&
  left.leaseId === right.leaseId &&
  left.updatedAtMs === right.updatedAtMs &&
  isSameValue(left.content, right.content);

/** The record's value in its stored form, without unpacking it. */
export const contentOf = (record: KeyRecord): StoredValue =>
  record instanceof StoredRecord ? record.content : record.value;

/** The length of the record's value, without unpacking it. */
export const valueBytes = (record: KeyRecord): number => lengthOfValue(contentOf(record));

/** What a current record counts against the quota; 0 for none. */
export const chargedBytes = (record: StoredRecord | null): number =>
  record === null ? 0 : RECORD_OVERHEAD_BYTES + record.key.length + lengthOfValue(record.content);
