import { RowTable } from '../auth/row-table.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeFlag, decodeNames, encodeNames, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import type { LeaseId } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { audienceBytes, decodeAudience, encodeAudience, type Audience } from './audience.js';
import type { ReaderReport } from './reader-view.js';

export const MAX_READERS = 200_000;
export const MAX_READERS_PER_SESSION = 1_000;

const BYTES_PER_UNIT = 512;
const MAX_ENDED_SESSIONS = 10_000;

/** Who sent a report. Empty without authentication, and before cluster version 7. */
export type Reporter = { readonly identity: string; readonly credential: string; readonly audience: Audience };

export const NO_REPORTER: Reporter = { identity: '', credential: '', audience: null };

/** A session's subscription to settings (one `live` call in the SDK), with its latest report. */
export type Reader = ReaderReport & Reporter & { readonly leaseId: LeaseId; readonly readerId: number };

export type ReadersReader = Pick<
  Readers,
  'size' | 'get' | 'prefixes' | 'inNamespace' | 'byView' | 'unitsOf' | 'ofSession' | 'lastPrefixesOf'
>;

export function encodeReport(sink: ByteSink, report: ReaderReport): void {
  encodeNames(sink, report.prefixes);
  sink.text(report.path);
  sink.byte(Number(report.isLayered));
  sink.varint(report.revision);
  sink.varint(report.rejectedRevision);
  sink.text(report.reason);
}

export const decodeReport = (source: ByteSource): ReaderReport => ({
  prefixes: decodeNames(source),
  path: source.text(NAME_LENGTH),
  isLayered: decodeFlag(source),
  revision: source.varint(),
  rejectedRevision: source.varint(),
  reason: source.text(TEXT_LENGTH),
});

const nameOf = (leaseId: LeaseId, readerId: number): string => `${leaseId}${readerId}`;

type Sized = ReaderReport & Partial<Reporter>;

const bytesOf = ({ prefixes, path, reason, audience = null }: Sized): number =>
  prefixes.reduce(
    (sum, prefix) => sum + prefix.length,
    RECORD_OVERHEAD_BYTES + path.length + reason.length + audienceBytes(audience),
  );

/** What a report counts against the limit of its identity. */
export const unitsOfReport = (report: Sized): number => Math.ceil(bytesOf(report) / BYTES_PER_UNIT);

/** The limit on one identity's reports: an eighth of the quota. */
export const maxReportUnits = (quotaBytes: number): number =>
  quotaBytes === 0 ? Infinity : Math.ceil(quotaBytes / 8 / BYTES_PER_UNIT);

const viewOf = ({ prefixes, isLayered, path }: Reader): string => JSON.stringify([prefixes, isLayered, path]);

/**
 * The latest report of each reader. This section is never frozen, so queries see the reports of an unfinished entry
 * early, which is harmless.
 */
export class Readers {
  readonly #table = new RowTable<Reader>(SECTIONS.readers, {
    encode: (sink, reader) => {
      sink.leaseId(reader.leaseId);
      sink.varint(reader.readerId);
      encodeReport(sink, reader);
      if (reader.credential === '') return;
      sink.text(reader.identity);
      sink.text(reader.credential);
      encodeAudience(sink, reader.audience);
    },
    decode: (source) => ({
      leaseId: source.leaseId(),
      readerId: source.varint(),
      ...decodeReport(source),
      ...(source.remaining === 0
        ? NO_REPORTER
        : {
            identity: source.text(TEXT_LENGTH),
            credential: source.text(TEXT_LENGTH),
            audience: decodeAudience(source),
          }),
    }),
  });
  readonly #byLease = new Map<string, Map<string, Reader>>();
  /** By prefix, then by view. */
  readonly #byPrefix = new Map<string, Index>();
  readonly #units = new Map<string, number>();
  /** Not replicated: `apply` never reads it. */
  readonly #lastPrefixes = new Map<LeaseId, readonly string[]>();
  #byteCount = 0;

  get size(): number {
    return this.#table.all.size;
  }

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount;
  }

  get(leaseId: LeaseId, readerId: number): Reader | undefined {
    return this.#table.all.get(nameOf(leaseId, readerId));
  }

  countOf(leaseId: LeaseId): number {
    return this.#byLease.get(leaseId)?.size ?? 0;
  }

  /** In no fixed order. */
  ofSession(leaseId: LeaseId): Iterable<Reader> {
    return this.#byLease.get(leaseId)?.values() ?? [];
  }

  /** The namespaces that have a reader, as prefixes, in order. */
  prefixes(): readonly string[] {
    return [...this.#byPrefix.keys()].sort();
  }

  /** In no fixed order. */
  *inNamespace(prefix: string): IterableIterator<Reader> {
    for (const readers of this.byView(prefix)) yield* readers.values();
  }

  /** The readers of a namespace, in groups that have the same layers and path. A large fleet has few groups. */
  byView(prefix: string): Iterable<ReadonlyMap<string, Reader>> {
    return this.#byPrefix.get(prefix)?.values() ?? [];
  }

  unitsOf(identity: string): number {
    return this.#units.get(identity) ?? 0;
  }

  set(reader: Reader): void {
    const previous = this.get(reader.leaseId, reader.readerId);
    this.#table.set(nameOf(reader.leaseId, reader.readerId), reader);
    // If the view is unchanged, the reader keeps its map position, so that a listing in progress visits it once.
    if (previous !== undefined && viewOf(previous) !== viewOf(reader)) this.#removeView(previous);
    if (previous !== undefined) this.#count(previous, -1);
    this.#index(reader);
  }

  delete(reader: Reader): void {
    this.#table.delete(nameOf(reader.leaseId, reader.readerId));
    this.#count(reader, -1);
    remove(this.#byLease, reader.leaseId, reader);
    this.#removeView(reader);
  }

  /** The namespaces that a session read when it ended, if that was recently. */
  lastPrefixesOf(leaseId: LeaseId): readonly string[] {
    return this.#lastPrefixes.get(leaseId) ?? [];
  }

  deleteSession(leaseId: LeaseId): void {
    if (!this.#byLease.has(leaseId)) return;
    this.#lastPrefixes.set(leaseId, [...new Set([...this.ofSession(leaseId)].flatMap(({ prefixes }) => prefixes))]);
    const [oldest = leaseId] = this.#lastPrefixes.keys();
    if (this.#lastPrefixes.size > MAX_ENDED_SESSIONS) this.#lastPrefixes.delete(oldest);
    for (const reader of this.ofSession(leaseId)) this.delete(reader);
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    return this.#table.takeChanges();
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    this.#index(this.#table.restore(row));
  }

  #index(reader: Reader): void {
    this.#count(reader, 1);
    add(this.#byLease, reader.leaseId, reader);
    const view = viewOf(reader);
    for (const prefix of reader.prefixes) {
      const views: Index = this.#byPrefix.get(prefix) ?? new Map();
      this.#byPrefix.set(prefix, views);
      add(views, view, reader);
    }
  }

  #removeView(reader: Reader): void {
    const view = viewOf(reader);
    for (const prefix of reader.prefixes) {
      const views = this.#byPrefix.get(prefix);
      if (views !== undefined) remove(views, view, reader);
      if (views?.size === 0) this.#byPrefix.delete(prefix);
    }
  }

  #count(reader: Reader, sign: number): void {
    this.#byteCount += sign * bytesOf(reader);
    const units = this.unitsOf(reader.identity) + sign * unitsOfReport(reader);
    if (units === 0) this.#units.delete(reader.identity);
    else this.#units.set(reader.identity, units);
  }
}

type Index = Map<string, Map<string, Reader>>;

function add(index: Index, group: string, reader: Reader): void {
  const readers = index.get(group) ?? new Map<string, Reader>();
  index.set(group, readers.set(nameOf(reader.leaseId, reader.readerId), reader));
}

function remove(index: Index, group: string, { leaseId, readerId }: Reader): void {
  const readers = index.get(group);
  readers?.delete(nameOf(leaseId, readerId));
  if (readers?.size === 0) index.delete(group);
}
