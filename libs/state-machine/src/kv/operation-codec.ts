// Puts, deletions, ranges and transactions. A transaction nests all four, under the tags that they have as commands.
import type { ByteSink } from '../codec/byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from '../codec/byte-source.js';
import { decodeChoice, decodeFlag, decodeFlags, decodeList, KEY_LENGTH } from '../codec/fields.js';
import type { Comparison, DeleteOperation, Operation, PutOperation, TransactionOperation } from '../commands.js';
import { key, revision } from '../ids.js';
import { assertNever } from '../invariant.js';
import { MAX_KEY_BYTES } from '../limits.js';
import { isSingleKey, singleKey, type KeyRange } from '../mvcc/key-range.js';

// Logs store these numbers and list indexes, so never change them.
export const OPERATION_TAGS = { put: 0, delete: 1, range: 2, transaction: 3 } as const;
const COMPARISON_RESULTS = ['equal', 'notEqual', 'greater', 'less'] as const satisfies readonly Comparison['result'][];

const COMPARISON_TARGETS = [
  'version',
  'createRevision',
  'modRevision',
  'value',
  'lease',
] as const satisfies readonly Comparison['target'][];

const PUT_FLAGS = { lease: 1, expected: 2, wantPrevious: 4, keepValue: 8, keepLease: 16 } as const;
const DELETE_FLAGS = { expected: 1, wantPrevious: 2 } as const;

/** How a range is written: a single key, the usual case, needs no second bound. */
const RANGE_FORMS = { singleKey: 0, bounded: 1, unbounded: 2 } as const;

/**
 * The deepest nesting that is decoded. It exceeds `MAX_TRANSACTION_DEPTH`, so that a transaction slightly over that
 * limit is refused alone, instead of making its batch malformed.
 */
const MAX_DECODED_DEPTH = 64;

/** A range bound can be a key followed by a zero byte, so it may be one byte longer than a key. */
const BOUND_LENGTH = { minLength: 0, maxLength: MAX_KEY_BYTES + 1 };
const ALL_PUT_FLAGS = 31;
const ALL_DELETE_FLAGS = 3;

export function encodePut(sink: ByteSink, operation: PutOperation): void {
  sink.byte(
    (operation.leaseId === null ? 0 : PUT_FLAGS.lease) |
      (operation.expectedModRevision === null ? 0 : PUT_FLAGS.expected) |
      (operation.wantPrevious ? PUT_FLAGS.wantPrevious : 0) |
      (operation.keepValue ? PUT_FLAGS.keepValue : 0) |
      (operation.keepLease ? PUT_FLAGS.keepLease : 0),
  );
  sink.text(operation.key);
  sink.bytes(operation.value);
  if (operation.leaseId !== null) sink.leaseId(operation.leaseId);
  if (operation.expectedModRevision !== null) sink.varint(operation.expectedModRevision);
}

export function encodeDelete(sink: ByteSink, operation: DeleteOperation): void {
  sink.byte(
    (operation.expectedModRevision === null ? 0 : DELETE_FLAGS.expected) |
      (operation.wantPrevious ? DELETE_FLAGS.wantPrevious : 0),
  );
  encodeRange(sink, operation.range);
  if (operation.expectedModRevision !== null) sink.varint(operation.expectedModRevision);
}

export function encodeTransaction(sink: ByteSink, { comparisons, success, failure }: TransactionOperation): void {
  sink.varint(comparisons.length);
  for (const comparison of comparisons) encodeComparison(sink, comparison);
  sink.varint(success.length);
  for (const operation of success) encodeNested(sink, operation);
  sink.varint(failure.length);
  for (const operation of failure) encodeNested(sink, operation);
}

function encodeNested(sink: ByteSink, operation: Operation): void {
  sink.byte(OPERATION_TAGS[operation.type]);
  switch (operation.type) {
    case 'put':
      return encodePut(sink, operation);
    case 'delete':
      return encodeDelete(sink, operation);
    case 'range':
      encodeRange(sink, operation.range);
      sink.varint(operation.limit);
      return sink.byte(Number(operation.keysOnly));
    case 'transaction':
      return encodeTransaction(sink, operation);
    default:
      return assertNever(operation);
  }
}

function encodeComparison(sink: ByteSink, comparison: Comparison): void {
  encodeRange(sink, comparison.range);
  sink.byte(COMPARISON_RESULTS.indexOf(comparison.result));
  sink.byte(COMPARISON_TARGETS.indexOf(comparison.target));
  switch (comparison.target) {
    case 'version':
    case 'createRevision':
    case 'modRevision':
      // etcd's operands are signed.
      sink.byte(Number(comparison.operand < 0));
      return sink.varint(Math.abs(comparison.operand));
    case 'value':
      return sink.bytes(comparison.operand);
    case 'lease':
      sink.byte(Number(comparison.operand !== null));
      if (comparison.operand !== null) sink.leaseId(comparison.operand);
      return;
    default:
      return assertNever(comparison);
  }
}

function encodeRange(sink: ByteSink, range: KeyRange): void {
  if (range.start !== '' && isSingleKey(range)) {
    sink.byte(RANGE_FORMS.singleKey);
    return sink.text(range.start);
  }
  sink.byte(range.end === null ? RANGE_FORMS.unbounded : RANGE_FORMS.bounded);
  sink.text(range.start);
  if (range.end !== null) sink.text(range.end);
}

export function decodePut(source: ByteSource): PutOperation {
  const flags = decodeFlags(source, ALL_PUT_FLAGS);
  return {
    type: 'put',
    key: key(source.text(KEY_LENGTH)),
    value: source.bytes(),
    leaseId: (flags & PUT_FLAGS.lease) === 0 ? null : source.leaseId(),
    expectedModRevision: (flags & PUT_FLAGS.expected) === 0 ? null : revision(source.varint()),
    wantPrevious: (flags & PUT_FLAGS.wantPrevious) !== 0,
    keepValue: (flags & PUT_FLAGS.keepValue) !== 0,
    keepLease: (flags & PUT_FLAGS.keepLease) !== 0,
  };
}

export function decodeDelete(source: ByteSource): DeleteOperation {
  const flags = decodeFlags(source, ALL_DELETE_FLAGS);
  return {
    type: 'delete',
    range: decodeRange(source),
    expectedModRevision: (flags & DELETE_FLAGS.expected) === 0 ? null : revision(source.varint()),
    wantPrevious: (flags & DELETE_FLAGS.wantPrevious) !== 0,
  };
}

export function decodeTransaction(source: ByteSource, depth: number = 1): TransactionOperation {
  if (depth > MAX_DECODED_DEPTH) throw new MalformedCommandBatch('transactions nested too deep');
  return {
    type: 'transaction',
    comparisons: decodeList(source, decodeComparison),
    success: decodeList(source, () => decodeNested(source, depth + 1)),
    failure: decodeList(source, () => decodeNested(source, depth + 1)),
  };
}

function decodeNested(source: ByteSource, depth: number): Operation {
  const tag = source.byte();
  switch (tag) {
    case OPERATION_TAGS.put:
      return decodePut(source);
    case OPERATION_TAGS.delete:
      return decodeDelete(source);
    case OPERATION_TAGS.range:
      return { type: 'range', range: decodeRange(source), limit: source.varint(), keysOnly: decodeFlag(source) };
    case OPERATION_TAGS.transaction:
      return decodeTransaction(source, depth);
    default:
      throw new MalformedCommandBatch(`the tag ${tag} inside a transaction`);
  }
}

function decodeComparison(source: ByteSource): Comparison {
  const range = decodeRange(source);
  const result = decodeChoice(source, COMPARISON_RESULTS);
  const target = decodeChoice(source, COMPARISON_TARGETS);
  switch (target) {
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return { range, result, target, operand: decodeSigned(source) };
    case 'value':
      return { range, result, target, operand: source.bytes() };
    case 'lease':
      return { range, result, target, operand: decodeFlag(source) ? source.leaseId() : null };
    default:
      return assertNever(target);
  }
}

function decodeSigned(source: ByteSource): number {
  const negative = decodeFlag(source);
  const magnitude = source.varint();
  if (negative && magnitude === 0) throw new MalformedCommandBatch('minus zero');
  return negative ? -magnitude : magnitude;
}

function decodeRange(source: ByteSource): KeyRange {
  const form = source.byte();
  if (form === RANGE_FORMS.singleKey) return singleKey(key(source.text(KEY_LENGTH)));
  if (form !== RANGE_FORMS.bounded && form !== RANGE_FORMS.unbounded) {
    throw new MalformedCommandBatch(`unknown form of a range: ${form}`);
  }
  const start = source.text(BOUND_LENGTH);
  const end = form === RANGE_FORMS.unbounded ? null : source.text(BOUND_LENGTH);
  const range = { start, end };
  if (start !== '' && isSingleKey(range)) throw new MalformedCommandBatch('a single key in the form of a range');
  return range;
}
