import { RowTable } from '../auth/row-table.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeFlag, decodeNames, encodeNames, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import type { LeaseId } from '../ids.js';
import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import type { ReaderReport } from './reader-view.js';

export const MAX_READERS = 200_000;
export const MAX_READERS_PER_SESSION = 1_000;

/** One `live` of a session. */
export type Reader = ReaderReport & { readonly leaseId: LeaseId; readonly readerId: number };

export type ReadersReader = Pick<Readers, 'get' | 'inNamespace'>;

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

const bytesOf = ({ prefixes, path, reason }: Reader): number =>
  prefixes.reduce((sum, prefix) => sum + prefix.length, RECORD_OVERHEAD_BYTES + path.length + reason.length);

/** What each session's readers last reported. Readers of the state see the reports of an unfinished entry early, which is harmless. */
export class Readers {
  readonly #table = new RowTable<Reader>(SECTIONS.readers, {
    encode: (sink, reader) => {
      sink.leaseId(reader.leaseId);
      sink.varint(reader.readerId);
      encodeReport(sink, reader);
    },
    decode: (source) => ({ leaseId: source.leaseId(), readerId: source.varint(), ...decodeReport(source) }),
  });
  readonly #byLease = new Map<string, Map<string, Reader>>();
  readonly #byPrefix = new Map<string, Map<string, Reader>>();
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
  inNamespace(prefix: string): Iterable<Reader> {
    return this.#byPrefix.get(prefix)?.values() ?? [];
  }

  set(reader: Reader): void {
    const previous = this.get(reader.leaseId, reader.readerId);
    this.#table.set(nameOf(reader.leaseId, reader.readerId), reader);
    this.#index(reader);
    if (previous === undefined) return;
    // An entry that stays keeps its place, so that a listing in progress meets it once.
    this.#byteCount -= bytesOf(previous);
    for (const prefix of previous.prefixes)
      if (!reader.prefixes.includes(prefix)) remove(this.#byPrefix, prefix, previous);
  }

  delete(reader: Reader): void {
    this.#table.delete(nameOf(reader.leaseId, reader.readerId));
    this.#byteCount -= bytesOf(reader);
    remove(this.#byLease, reader.leaseId, reader);
    for (const prefix of reader.prefixes) remove(this.#byPrefix, prefix, reader);
  }

  deleteSession(leaseId: LeaseId): void {
    for (const reader of this.#byLease.get(leaseId)?.values() ?? []) this.delete(reader);
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    return this.#table.takeChanges();
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    this.#index(this.#table.restore(row));
  }

  #index(reader: Reader): void {
    this.#byteCount += bytesOf(reader);
    add(this.#byLease, reader.leaseId, reader);
    for (const prefix of reader.prefixes) add(this.#byPrefix, prefix, reader);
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
