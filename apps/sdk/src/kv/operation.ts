import type { WireOperation, WireRange } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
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
 * @throws InvalidArgumentError
 */
export function checkConditions(options: { readonly ifRevision?: number }): void {
  if (options.ifRevision === undefined && 'ifRevision' in options) {
    throw new InvalidArgumentError('ifRevision must not be undefined; 0 = the key must not exist', {
      details: { field: 'ifRevision' },
    });
  }
}

/** Builds the operations for `kv.txn().then(…)` and `.else(…)`. */
export const operation = {
  put: (key: string, value: ValueInput, options: PutOptions = {}): WireOperation => {
    checkConditions(options);
    return { op: 'put', key, value: toBytes(value), ...options };
  },
  delete: (keyOrRange: string | WireRange, options: DeleteOptions = {}): WireOperation => {
    checkConditions(options);
    return { op: 'delete', range: toRange(keyOrRange), ...options };
  },
  get: (key: string): WireOperation => ({ op: 'range', range: { key } }),
  range: (range: WireRange, options: OperationRangeOptions = {}): WireOperation => ({ op: 'range', range, ...options }),
  txn: (parts: TransactionParts): WireOperation => ({ op: 'txn', ...parts }),
} as const;

export function toRange(keyOrRange: string | WireRange): WireRange {
  return typeof keyOrRange === 'string' ? { key: keyOrRange } : keyOrRange;
}
