import type { KeyEvent, RevisionEvents } from '../events.js';
import { revision, type Key } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { KeyIndex } from '../mvcc/key-index.js';
import { prefixRange } from '../mvcc/key-range.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { decodeWhole } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { CONFIG_PREFIX, type ChangeNote } from './config-commands.js';
import { namedKey, nameOfKey, rowValue } from './config-rows.js';
import { decodeSettingVersion, settingVersionKey, settingVersionRow, type SettingVersion } from './setting-version.js';

export const NO_NOTE: ChangeNote = { author: '', comment: '' };

/** `sinceRevision`: when the namespace's history was last cut on request. */
type Retention = { readonly keptVersions: number; readonly sinceRevision: number };

const DEFAULT_RETENTION: Retention = { keptVersions: 100, sinceRevision: 0 };
/** In place of a namespace: its `sinceRevision` is where the cluster began to keep this history. */
const WHOLE_CLUSTER = '*';

export type ConfigHistoryReader = Pick<ConfigHistory, 'versions' | 'keys' | 'retentionOf' | 'sinceRevision'>;

/** The last versions of each setting, apart from the key space and its compaction. A value on a lease counts as absent. */
export class ConfigHistory {
  readonly #versions = new Map<Key, SettingVersion[]>();
  readonly #index = new KeyIndex();
  readonly #retentions = new Map<string, Retention>();
  readonly #changedRetentions = new Map<string, Retention>();
  readonly #unsaved = new Set<SettingVersion>();
  #goneRows: StateRowChange[] = [];
  #byteCount = 0;

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount + this.#retentions.size * RECORD_OVERHEAD_BYTES;
  }

  /** Changes up to this revision were made before the upgrade, and may be missing. */
  get sinceRevision(): number {
    return this.#retentions.get(WHOLE_CLUSTER)?.sinceRevision ?? 0;
  }

  /** Oldest first. Empty for a setting that has not changed since the upgrade. */
  versions(key: Key): readonly SettingVersion[] {
    return this.#versions.get(key) ?? [];
  }

  /** The first `limit` keys with a history, in order; 0 for all. */
  keys(prefix: string, limit: number): readonly Key[] {
    return this.#index.keys(prefixRange(prefix), limit);
  }

  retentionOf(key: string): Retention {
    return this.#retentions.get(key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1)) ?? DEFAULT_RETENTION;
  }

  begin(sinceRevision: number): void {
    this.setRetention(WHOLE_CLUSTER, { ...DEFAULT_RETENTION, sinceRevision });
  }

  setRetention(namespacePrefix: string, retention: Retention): void {
    this.#retentions.set(namespacePrefix, retention);
    this.#changedRetentions.set(namespacePrefix, retention);
  }

  follow(event: KeyEvent, { revision: modRevision, proposedAtMs }: RevisionEvents, note: ChangeNote): void {
    const key = event.type === 'put' ? event.record.key : event.key;
    if (!key.startsWith(CONFIG_PREFIX)) return;
    const before = event.previous?.leaseId === null ? event.previous : null;
    const after = event.type === 'put' && event.record.leaseId === null ? event.record : null;
    if (before === null && after === null) return;
    if (before !== null && !this.#versions.has(key)) this.#append(versionOf(before, NO_NOTE, false));
    const deletion = {
      key,
      modRevision,
      value: null,
      createRevision: revision(0),
      version: 0,
      updatedAtMs: proposedAtMs,
    };
    this.#append(versionOf(after ?? deletion, note, !this.#versions.has(key)));
    this.trim(key, this.retentionOf(key).keptVersions);
  }

  /** Keeps the newest `count` versions, and returns how many were dropped. */
  trim(key: Key, count: number): number {
    const versions = this.#versions.get(key);
    if (versions === undefined || versions.length <= count) return 0;
    const dropped = versions.splice(0, versions.length - count);
    for (const version of dropped) {
      this.#byteCount -= bytesOf(version);
      if (!this.#unsaved.delete(version)) this.#goneRows.push({ key: settingVersionKey(version), value: null });
    }
    if (count === 0) {
      this.#versions.delete(key);
      this.#index.delete(key);
    }
    return dropped.length;
  }

  /** The rows that changed since the last call. Versions are encoded when the result is iterated. */
  takeChanges(): Iterable<StateRowChange> {
    const added = [...this.#unsaved];
    const others = this.#goneRows;
    for (const [prefix, { keptVersions, sinceRevision }] of this.#changedRetentions) {
      const value = rowValue((sink) => {
        sink.varint(keptVersions);
        sink.varint(sinceRevision);
      });
      others.push({ key: namedKey(SECTIONS.configRetentions, prefix), value });
    }
    this.#unsaved.clear();
    this.#changedRetentions.clear();
    this.#goneRows = [];
    return {
      *[Symbol.iterator]() {
        yield* others;
        for (const version of added) yield settingVersionRow(version);
      },
    };
  }

  /** Takes rows in key order. @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    if (row.key[0] === SECTIONS.settingVersions) return this.#add(decodeSettingVersion(row));
    const retention = decodeWhole(row.value, (source) => ({
      keptVersions: source.varint(),
      sinceRevision: source.varint(),
    }));
    this.#retentions.set(nameOfKey(row.key), retention);
  }

  #append(version: SettingVersion): void {
    this.#add(version);
    this.#unsaved.add(version);
  }

  #add(version: SettingVersion): void {
    this.#byteCount += bytesOf(version);
    const versions = this.#versions.get(version.key);
    if (versions !== undefined) return void versions.push(version);
    this.#versions.set(version.key, [version]);
    this.#index.add(version.key);
  }
}

function versionOf(
  record: Omit<KeyRecord, 'value' | 'leaseId'> & Pick<SettingVersion, 'value'>,
  { author, comment }: ChangeNote,
  isFirst: boolean,
): SettingVersion {
  const { key, modRevision, createRevision, version, updatedAtMs } = record;
  // A copy: the value may be a view that keeps a whole log entry in memory.
  const value = record.value === null ? null : new Uint8Array(record.value);
  return { key, modRevision, createRevision, version, updatedAtMs, isFirst, author, comment, value };
}

const bytesOf = ({ key, value, author, comment }: SettingVersion): number =>
  RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0) + author.length + comment.length;
