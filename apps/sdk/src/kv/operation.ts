import type { WireOperation, WireRange } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { CHECKED_LATER, NOT_UNDEFINED, optionCheck } from '../options/option-checks.js';
import type { ValueInput } from './text-codec.js';
import { toBytes } from './text-codec.js';

export type PutOptions = {
  /** The key is deleted when this lease ends. */
  readonly lease?: string;
  /** The `modRevision` that the key must have; 0 if it must not exist. */
  readonly ifRevision?: number;
  /** Returns the previous entry too. */
  readonly previous?: boolean;
};
export type DeleteOptions = { readonly ifRevision?: number; readonly previous?: boolean };
export type OperationRangeOptions = { readonly limit?: number; readonly keysOnly?: boolean };

export type TransactionParts = {
  readonly compare: Extract<WireOperation, { op: 'txn' }>['compare'];
  readonly success: readonly WireOperation[];
  readonly failure: readonly WireOperation[];
};

/**
 * Refuses an `ifRevision` that is undefined, because it would be left out and the write would be unconditional. A
 * caller that passes `entry?.revision` for a missing entry means 0.
 * @throws InvalidArgumentError, also for a revision or a lease id in place of the options
 */
export function checkConditions(options: { readonly ifRevision?: number }): void {
  if (Object(options) !== options)
    throw new InvalidArgumentError('the options of a write must be an object, such as { ifRevision }', {
      details: { field: 'options' },
    });
  if (options.ifRevision === undefined && 'ifRevision' in options) {
    throw new InvalidArgumentError('ifRevision must not be undefined; 0 = the key must not exist', {
      details: { field: 'ifRevision' },
    });
  }
}

const WRITE = { ifRevision: CHECKED_LATER, previous: CHECKED_LATER };
const checkPutOptions = optionCheck<PutOptions>('put', { ...WRITE, lease: NOT_UNDEFINED });
const checkDeleteOptions = optionCheck<DeleteOptions>('delete', WRITE);
const checkRange = optionCheck<OperationRangeOptions>('operation.range', {
  limit: CHECKED_LATER,
  keysOnly: CHECKED_LATER,
});

const checkParts = optionCheck<TransactionParts>('operation.txn', {
  compare: CHECKED_LATER,
  success: CHECKED_LATER,
  failure: CHECKED_LATER,
});

export function checkPut(options: PutOptions): PutOptions {
  checkConditions(options);
  return checkPutOptions(options);
}

export function checkDelete(options: DeleteOptions): DeleteOptions {
  checkConditions(options);
  return checkDeleteOptions(options);
}

/** Builds the operations for `kv.txn().then(…)` and `.else(…)`. */
export const operation = {
  put: (key: string, value: ValueInput, options: PutOptions = {}): WireOperation => {
    options = checkPut(options);
    return { op: 'put', key, value: toBytes(value), ...options };
  },
  delete: (keyOrRange: string | WireRange, options: DeleteOptions = {}): WireOperation => {
    options = checkDelete(options);
    return { op: 'delete', range: toRange(keyOrRange), ...options };
  },
  get: (key: string): WireOperation => ({ op: 'range', range: { key } }),
  range: (range: WireRange, options: OperationRangeOptions = {}): WireOperation => ({
    op: 'range',
    range,
    ...checkRange(options ?? {}),
  }),
  txn: (parts: TransactionParts): WireOperation => ({ op: 'txn', ...checkParts(parts) }),
} as const;

/** Leaves out undefined fields, as the wire does: the fields that a range has decide its kind. */
export function toRange(keyOrRange: string | WireRange): WireRange {
  if (typeof keyOrRange === 'string') return { key: keyOrRange };
  const fields = Object.entries(Object(keyOrRange));
  const defined = fields.filter(([, value]) => value !== undefined);
  // The node checks the fields that remain.
  return defined.length === fields.length ? keyOrRange : (Object.fromEntries(defined) as WireRange);
}
