import { RowTable } from '../auth/row-table.js';
import { namespacePrefixOf } from '../config/command-types.js';
import { nameOfKey } from '../config/config-rows.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import type { StateHash } from '../state-hash.js';
import { CLAIM, HEAD, NO_HEAD, type Claim, type SyncHead, type SyncRecord } from './claims.js';

/** By the prefix of the namespace. The records change in place. */
export type SyncRecordsReader = ReadonlyMap<string, SyncRecord>;

type Namespace = {
  head: SyncHead;
  claims: Map<string, readonly Claim[]>;
  /** The whole keys that have a copy of a base. */
  readonly copied: Set<string>;
};

const NO_CLAIMS: readonly Claim[] = [];

/** Stores which sources own each setting. The rules for changing that are in `claim-changes.ts`. */
export class SyncRecords {
  readonly #heads = new RowTable(SECTIONS.syncHeads, HEAD);
  readonly #claims = new RowTable(SECTIONS.syncClaims, CLAIM);
  readonly #namespaces = new Map<string, Namespace>();
  #frozen: SyncRecordsReader | null = null;
  #byteCount = 0;

  /** Shows no change between `freeze` and `thaw`. */
  get reader(): SyncRecordsReader {
    return this.#frozen ?? this.#namespaces;
  }

  /** What counts against the quota. A key's first claim is free, so that what fitted at cluster version 7 still does. */
  get byteCount(): number {
    return this.#byteCount;
  }

  freeze(): void {
    this.#frozen = new Map(Array.from(this.#namespaces, ([prefix, each]) => [prefix, { ...each }]));
  }

  thaw(): void {
    this.#frozen = null;
  }

  headOf(prefix: string): SyncHead {
    return this.#namespaces.get(prefix)?.head ?? NO_HEAD;
  }

  /** In the order of their sources. */
  claimsOf(key: string): readonly Claim[] {
    const prefix = namespacePrefixOf(key);
    return this.#namespaces.get(prefix)?.claims.get(key.slice(prefix.length)) ?? NO_CLAIMS;
  }

  /** Sorted, because a node that has restored a checkpoint holds them in another order. */
  keysWithCopy(prefix: string): readonly string[] {
    return [...(this.#namespaces.get(prefix)?.copied ?? [])].sort();
  }

  setHead(prefix: string, head: SyncHead, hash: StateHash): void {
    this.#heads.set(prefix, head);
    this.#namespace(prefix).head = head;
    hash.mixText(prefix + head.author + (head.steps?.at(-1)?.run ?? ''));
    for (const number of [head.serial, head.revision, Number(head.isPurged), head.dropped.length])
      hash.mixNumber(number);
  }

  setClaims(key: string, claims: readonly Claim[], hash: StateHash): void {
    for (const { source } of this.claimsOf(key))
      if (!claims.some((each) => each.source === source)) this.#claims.delete(rowName(source, key));
    hash.mixText(key);
    for (const claim of claims) {
      const { source, fileName, author, stamp, revision, base, isPinned } = claim;
      this.#claims.set(rowName(source, key), claim);
      for (const text of [source, fileName, author, stamp.form, stamp.fingerprint]) hash.mixText(text);
      for (const number of [revision, base?.length ?? 0, Number(isPinned)]) hash.mixNumber(number);
    }
    this.#indexClaims(key, claims);
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    return this.#heads.takeChanges().concat(this.#claims.takeChanges());
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    const name = nameOfKey(row.key);
    if (row.key[0] === SECTIONS.syncHeads) {
      this.#namespace(name).head = this.#heads.restore(row);
      return;
    }
    const claim = this.#claims.restore(row);
    const key = name.slice(rowName(claim.source, '').length);
    this.#indexClaims(key, [...this.claimsOf(key), claim]);
  }

  #namespace(prefix: string): Namespace {
    const namespace = this.#namespaces.get(prefix) ?? { head: NO_HEAD, claims: new Map(), copied: new Set() };
    this.#namespaces.set(prefix, namespace);
    return namespace;
  }

  #indexClaims(key: string, given: readonly Claim[]): void {
    const claims = given.toSorted(bySource);
    const prefix = namespacePrefixOf(key);
    const [namespace, name] = [this.#namespace(prefix), key.slice(prefix.length)];
    if (this.#frozen?.get(prefix)?.claims === namespace.claims) namespace.claims = new Map(namespace.claims);
    this.#byteCount += bytesOfClaims(key, claims) - bytesOfClaims(key, namespace.claims.get(name) ?? NO_CLAIMS);
    if (claims.length === 0) namespace.claims.delete(name);
    else namespace.claims.set(name, claims);
    if (claims.some(({ base }) => base !== null)) namespace.copied.add(key);
    else namespace.copied.delete(key);
  }
}

const rowName = (source: string, key: string): string => `${source.length}:${source}${key}`;
const bySource = (one: Claim, other: Claim): number => (one.source < other.source ? -1 : 1);

const bytesOfClaims = (key: string, claims: readonly Claim[]): number =>
  claims
    .slice(1)
    .reduce(
      (sum, { source, fileName, author, base }) =>
        sum +
        RECORD_OVERHEAD_BYTES +
        key.length +
        source.length +
        fileName.length +
        author.length +
        (base?.length ?? 0),
      0,
    );
