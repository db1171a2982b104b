import { ByteWriter, LEASE_ID_BYTES } from '../codec/byte-sink.js';
import { ByteSource, MalformedCommandBatch } from '../codec/byte-source.js';
import { checkRows } from './corrupt-state-rows.js';
import { revision, type LeaseId, type Revision } from '../ids.js';
import type { RevisionGap } from '../mvcc/revision-gaps.js';
import type { HashLanes } from '../state-hash.js';
import {
  ROW_FORMAT,
  ROW_FORMAT_WITH_GAPS,
  ROW_FORMAT_WITH_READABLE_FROM,
  SECTIONS,
  type StateRow,
} from './state-rows.js';

const NUMBER_BYTES = 8;
const META_BYTES = 41;
const META_BYTES_WITH_READABLE_FROM = META_BYTES + NUMBER_BYTES;
const GAP_BYTES = 2 * NUMBER_BYTES;

/** The position of an entry in the Raft log. */
export type AppliedPosition = { readonly index: number; readonly term: number };

/** The contents of the meta row. */
export type StateMeta = {
  /** The last entry applied. */
  readonly position: AppliedPosition;
  readonly revision: Revision;
  /** The revision of the last applied compaction. */
  readonly compactRevision: Revision;
  /** The oldest revision whose versions are complete. Exceeds `compactRevision` if later entries compacted further. */
  readonly readableFrom: Revision;
  /** The jumps of the revision after `compactRevision`, oldest first. */
  readonly gaps?: readonly RevisionGap[];
  readonly hash: HashLanes;
};

/** The contents of a lease's row. */
export type LeaseTerms = { readonly ttlMs: number; readonly remainingTtlMs: number | null; readonly isHold?: boolean };

export function metaRow(meta: StateMeta): StateRow {
  const gaps = (meta.gaps ?? []).filter(({ to }) => to > meta.compactRevision);
  const isComplete = meta.readableFrom <= meta.compactRevision && gaps.length === 0;
  const writer = new ByteWriter(isComplete ? META_BYTES : META_BYTES_WITH_READABLE_FROM + gaps.length * GAP_BYTES);
  if (gaps.length > 0) writer.byte(ROW_FORMAT_WITH_GAPS);
  else writer.byte(isComplete ? ROW_FORMAT : ROW_FORMAT_WITH_READABLE_FROM);
  writer.uint64(meta.position.index);
  writer.uint64(meta.position.term);
  writer.uint64(meta.revision);
  writer.uint64(meta.compactRevision);
  writer.uint32(meta.hash.even);
  writer.uint32(meta.hash.odd);
  if (!isComplete) writer.uint64(meta.readableFrom);
  for (const { after, to } of gaps) {
    writer.uint64(after);
    writer.uint64(to);
  }
  return { key: Uint8Array.of(SECTIONS.meta), value: writer.finish() };
}

/** @throws CorruptStateRows or MalformedCommandBatch */
export function decodeMeta({ key, value }: StateRow): StateMeta {
  checkRows(key.length === 1, 'the key of the meta row is too long');
  return decodeWhole(value, (source) => {
    const format = source.byte();
    const isComplete = format === ROW_FORMAT;
    const isKnown = isComplete || format === ROW_FORMAT_WITH_READABLE_FROM || format === ROW_FORMAT_WITH_GAPS;
    checkRows(isKnown, `rows of format ${format}; this program reads up to ${ROW_FORMAT_WITH_GAPS}`);
    const meta = {
      position: { index: source.uint64(), term: source.uint64() },
      revision: revision(source.uint64()),
      compactRevision: revision(source.uint64()),
      hash: { even: source.uint32(), odd: source.uint32() },
    };
    const readableFrom = isComplete ? meta.compactRevision : revision(source.uint64());
    return { ...meta, readableFrom, ...(format === ROW_FORMAT_WITH_GAPS && { gaps: decodeGaps(source) }) };
  });
}

function decodeGaps(source: ByteSource): RevisionGap[] {
  const gaps: RevisionGap[] = [];
  do {
    const gap = { after: revision(source.uint64()), to: revision(source.uint64()) };
    checkRows((gaps.at(-1)?.to ?? 0) <= gap.after && gap.after < gap.to, 'gaps of the revision out of order');
    gaps.push(gap);
  } while (source.remaining > 0);
  return gaps;
}

/** Key of a lease or of a session. */
export function leaseKey(section: number, leaseId: LeaseId): Uint8Array {
  const writer = new ByteWriter(1 + LEASE_ID_BYTES);
  writer.byte(section);
  writer.leaseId(leaseId);
  return writer.finish();
}

/** @throws MalformedCommandBatch */
export const decodeLeaseKey = (key: Uint8Array): LeaseId =>
  decodeWhole(key, (source) => {
    source.byte();
    return source.leaseId();
  });

/** Key of an ended lease, and prefix of the keys of an idempotency key's parts. */
export function numberedKey(section: number, number: number): Uint8Array {
  const writer = new ByteWriter(1 + NUMBER_BYTES);
  writer.byte(section);
  writer.uint64(number);
  return writer.finish();
}

/** @throws MalformedCommandBatch */
export const decodeNumberedKey = (key: Uint8Array): number => decodeWhole(key, decodeNumber);

/** The number in a `numberedKey`. @throws MalformedCommandBatch */
export function decodeNumber(source: ByteSource): number {
  source.byte();
  return source.uint64();
}

/** Prefix of the keys of a session outcome's parts. */
export function outcomePrefix(leaseId: LeaseId, sequence: number): Uint8Array {
  const writer = new ByteWriter(1 + LEASE_ID_BYTES + NUMBER_BYTES);
  writer.byte(SECTIONS.sessionOutcomes);
  writer.leaseId(leaseId);
  writer.uint64(sequence);
  return writer.finish();
}

const HOLD_MARK = 1;

export function leaseValue({ ttlMs, remainingTtlMs, isHold = false }: LeaseTerms): Uint8Array {
  const writer = new ByteWriter((remainingTtlMs === null ? NUMBER_BYTES : 2 * NUMBER_BYTES) + Number(isHold));
  writer.uint64(ttlMs);
  if (remainingTtlMs !== null) writer.uint64(remainingTtlMs);
  if (isHold) writer.byte(HOLD_MARK);
  return writer.finish();
}

/** @throws MalformedCommandBatch */
export function decodeLeaseValue(value: Uint8Array): LeaseTerms {
  const isHold = value.length % NUMBER_BYTES === 1 && value.at(-1) === HOLD_MARK;
  const terms = decodeWhole(isHold ? value.subarray(0, -1) : value, (source) => ({
    ttlMs: source.uint64(),
    remainingTtlMs: source.remaining === 0 ? null : source.uint64(),
  }));
  return isHold ? { ...terms, isHold } : terms;
}

export function leaseIdValue(leaseId: LeaseId): Uint8Array {
  const writer = new ByteWriter(LEASE_ID_BYTES);
  writer.leaseId(leaseId);
  return writer.finish();
}

/** @throws MalformedCommandBatch */
export const decodeLeaseIdValue = (value: Uint8Array): LeaseId => decodeWhole(value, (source) => source.leaseId());

export function numberValue(number: number): Uint8Array {
  const writer = new ByteWriter(NUMBER_BYTES);
  writer.uint64(number);
  return writer.finish();
}

/** @throws MalformedCommandBatch */
export const decodeNumberValue = (value: Uint8Array): number => decodeWhole(value, (source) => source.uint64());

/** Decodes bytes that must end where the encoding does. */
export function decodeWhole<Decoded>(bytes: Uint8Array | ByteSource, decode: (source: ByteSource) => Decoded): Decoded {
  const source = bytes instanceof ByteSource ? bytes : new ByteSource(bytes);
  const decoded = decode(source);
  if (source.remaining > 0) throw new MalformedCommandBatch(`${source.remaining} bytes too many`);
  return decoded;
}
