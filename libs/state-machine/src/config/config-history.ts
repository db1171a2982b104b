import type { KeyEvent, RevisionEvents } from '../events.js';
import { revision, type Key } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { KeyIndex } from '../mvcc/key-index.js';
import { KeyMap } from '../mvcc/key-map.js';
import { prefixRange, rangeAfter } from '../mvcc/key-range.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { decodeWhole } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { CONFIG_PREFIX, namespacePrefixOf, type ChangeNote, type RevisionNote } from './command-types.js';
import { namedKey, nameOfKey, rowValue } from './config-rows.js';
import { isSecretValue } from './secret-marker.js';
import { SecretRevisions } from './secret-revisions.js';
import { decodeSettingVersion, settingVersionKey, settingVersionRow, type SettingVersion } from './setting-version.js';

export const NO_NOTE: ChangeNote = { author: '', comment: '' };

/** A namespace's history limit. `sinceRevision` is the revision of its last purge or change of retention. */
type Retention = { readonly keptVersions: number; readonly sinceRevision: number };

export const DEFAULT_KEPT_VERSIONS = 100;
const DEFAULT_RETENTION: Retention = { keptVersions: DEFAULT_KEPT_VERSIONS, sinceRevision: 0 };
/** A pseudo-namespace whose `sinceRevision` is the revision at which the cluster began to keep this history. */
const WHOLE_CLUSTER = '*';

export type ConfigHistoryReader = {
  /** Oldest first. Empty for a setting that has not changed since the upgrade to cluster version 5. */
  readonly versions: (key: Key) => readonly SettingVersion[];
  /** The first `limit` keys with a history, in order; 0 for all. */
  readonly keys: (prefix: string, limit: number, after?: string | null) => readonly Key[];
  /** The settings of a namespace that are secrets, also after an unfinished entry. The same list until they change. */
  readonly secretKeys: (namespacePrefix: string) => readonly Key[];
  /** The first `limit` secrets of all namespaces, in no order. */
  readonly allSecretKeys: (limit: number) => readonly Key[];
  /** When each key at or below this one was last written as a secret, even if that version has been dropped. */
  readonly secretRevisions: (key: string) => ReadonlyMap<Key, number>;
  readonly retentionOf: (key: string) => Retention;
  /** Changes up to this revision were made before the upgrade to cluster version 5, and may be missing. */
  readonly sinceRevision: number;
};

/** The history before an unfinished entry. `versions` and `retentions` hold only what that entry has changed. */
type Frozen = {
  readonly index: KeyIndex;
  readonly versions: KeyMap<Key, readonly SettingVersion[]>;
  readonly retentions: Map<string, Retention>;
};

/** `list` is made on demand. */
type SecretKeys = { readonly keys: Set<Key>; list: readonly Key[] | null };

const NO_KEYS: readonly Key[] = [];
const NO_VERSIONS: readonly SettingVersion[] = [];

/**
 * The most recent versions of each setting. They are stored outside the key space, so compaction does not affect them.
 * A value that is attached to a lease counts as absent.
 */
export class ConfigHistory {
  /** A list is replaced, never changed: a reader may still have it. */
  readonly #versions = new KeyMap<Key, readonly SettingVersion[]>();
  readonly #index = new KeyIndex();
  /** By namespace. Derived from the versions, and not stored. */
  readonly #secrets = new Map<string, SecretKeys>();
  readonly #retentions = new Map<string, Retention>();
  readonly #changedRetentions = new Map<string, Retention>();
  #unsaved = new Set<SettingVersion>();
  /** The rows to delete. Holds ids instead of versions, so that the values can be freed immediately. */
  #gone: Pick<SettingVersion, 'key' | 'modRevision'>[] = [];
  #byteCount = 0;
  #frozen: Frozen | null = null;
  readonly secretRevisions = new SecretRevisions();
  readonly reader: ConfigHistoryReader;

  constructor() {
    const retentions = this.#retentions;
    this.reader = {
      versions: (key) => this.#frozen?.versions.get(key) ?? this.#versionsOf(key),
      keys: (prefix, limit, after = null) =>
        (this.#frozen?.index ?? this.#index).keys(rangeAfter(prefixRange(prefix), after), limit),
      secretKeys: (namespacePrefix) => {
        const secrets = this.#secrets.get(namespacePrefix);
        return secrets === undefined ? NO_KEYS : (secrets.list ??= [...secrets.keys]);
      },
      allSecretKeys: (limit) => {
        const all: Key[] = [];
        for (const { keys } of this.#secrets.values()) for (const key of keys) if (all.push(key) >= limit) return all;
        return all;
      },
      secretRevisions: (key) => this.secretRevisions.within(key),
      retentionOf: (key) => this.#frozen?.retentions.get(namespacePrefixOf(key)) ?? this.retentionOf(key),
      get sinceRevision() {
        return retentions.get(WHOLE_CLUSTER)?.sinceRevision ?? 0;
      },
    };
  }

  /** `reader` shows no change until `thaw`. */
  freeze(): void {
    this.#frozen = { index: this.#index.freeze(), versions: new KeyMap(), retentions: new Map() };
  }

  thaw(): void {
    this.#frozen = null;
    this.#index.thaw();
  }

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount + this.#retentions.size * RECORD_OVERHEAD_BYTES;
  }

  /** The keys with a history, in order. */
  keys(prefix: string): readonly Key[] {
    return this.#index.keys(prefixRange(prefix), 0);
  }

  retentionOf(key: string): Retention {
    return this.#retentions.get(namespacePrefixOf(key)) ?? DEFAULT_RETENTION;
  }

  latest(key: Key): SettingVersion | undefined {
    return this.#versionsOf(key).at(-1);
  }

  hasSecrets(namespacePrefix: string): boolean {
    return this.#secrets.has(namespacePrefix);
  }

  /** The namespaces that were purged or given a retention, in no fixed order. */
  trimmedPrefixes(): readonly string[] {
    return [...this.#retentions.keys()].filter((prefix) => prefix !== WHOLE_CLUSTER);
  }

  begin(sinceRevision: number): void {
    this.setRetention(WHOLE_CLUSTER, { ...DEFAULT_RETENTION, sinceRevision });
  }

  setRetention(namespacePrefix: string, retention: Retention): void {
    if (this.#frozen?.retentions.has(namespacePrefix) === false)
      this.#frozen.retentions.set(namespacePrefix, this.#retentions.get(namespacePrefix) ?? DEFAULT_RETENTION);
    this.#retentions.set(namespacePrefix, retention);
    this.#changedRetentions.set(namespacePrefix, retention);
  }

  follow(event: KeyEvent, { revision: modRevision, proposedAtMs }: RevisionEvents, note: RevisionNote): void {
    const key = event.type === 'put' ? event.record.key : event.key;
    if (!key.startsWith(CONFIG_PREFIX)) return;
    const before = event.previous?.leaseId === null ? event.previous : null;
    const after = event.type === 'put' && event.record.leaseId === null ? event.record : null;
    if (before === null && after === null) return;
    if (before !== null && this.#versionsOf(key).length === 0) this.#append(versionOf(before, NO_NOTE, false));
    const deletion = {
      key,
      modRevision,
      value: null,
      createRevision: revision(0),
      version: 0,
      updatedAtMs: proposedAtMs,
    };
    const comment = note.comments?.get(namespacePrefixOf(key)) ?? note.comment;
    this.#append(versionOf(after ?? deletion, { author: note.author, comment }, this.#versionsOf(key).length === 0));
    this.trim(key, this.retentionOf(key).keptVersions);
  }

  /** Keeps the newest `count` versions, and returns how many were dropped. */
  trim(key: Key, count: number): number {
    const versions = this.#versionsOf(key);
    if (versions.length <= count) return 0;
    const dropped = versions.slice(0, versions.length - count);
    this.#replace(key, versions.slice(dropped.length));
    for (const version of dropped) {
      this.#byteCount -= bytesOf(version);
      if (!this.#unsaved.delete(version)) this.#gone.push({ key, modRevision: version.modRevision });
    }
    return dropped.length;
  }

  /** The rows that changed since the last call. Versions are encoded when the result is iterated. */
  takeChanges(): Iterable<StateRowChange> {
    const added = this.#unsaved;
    const gone = this.#gone;
    const others: StateRowChange[] = [];
    for (const [prefix, { keptVersions, sinceRevision }] of this.#changedRetentions) {
      const value = rowValue((sink) => {
        sink.varint(keptVersions);
        sink.varint(sinceRevision);
      });
      others.push({ key: namedKey(SECTIONS.configRetentions, prefix), value });
    }
    this.#unsaved = new Set();
    this.#changedRetentions.clear();
    this.#gone = [];
    return {
      *[Symbol.iterator]() {
        for (const version of gone) yield { key: settingVersionKey(version), value: null };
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
    this.secretRevisions.add(version);
    this.#replace(version.key, this.#versionsOf(version.key).concat(version));
  }

  #versionsOf(key: Key): readonly SettingVersion[] {
    return this.#versions.get(key) ?? NO_VERSIONS;
  }

  #replace(key: Key, versions: readonly SettingVersion[]): void {
    const before = this.#versionsOf(key);
    if (this.#frozen !== null && this.#frozen.versions.get(key) === undefined) this.#frozen.versions.set(key, before);
    if (endsInSecret(before) !== endsInSecret(versions)) this.#toggleSecret(key);
    if (before.length === 0) this.#index.add(key);
    if (versions.length > 0) return this.#versions.set(key, versions);
    this.#versions.delete(key);
    this.#index.delete(key);
  }

  #toggleSecret(key: Key): void {
    const keys = this.#secrets.get(namespacePrefixOf(key))?.keys ?? new Set<Key>();
    if (!keys.delete(key)) keys.add(key);
    if (keys.size === 0) this.#secrets.delete(namespacePrefixOf(key));
    else this.#secrets.set(namespacePrefixOf(key), { keys, list: null });
  }
}

function endsInSecret(versions: readonly SettingVersion[]): boolean {
  const value = versions.at(-1)?.value ?? null;
  return value !== null && isSecretValue(value);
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
