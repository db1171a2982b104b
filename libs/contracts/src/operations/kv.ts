import type { Warned } from '../plan.js';
import type { Consistency, WireRange, WireRecord } from '../records.js';
import { checkGet, checkKeyDelete, checkPut, checkRange, checkRangeRequest } from '../validation/check-kv.js';
import { checkTxn } from '../validation/check-txn.js';
import { checkBoolean, checkKey, checkPositive } from '../validation/field-checks.js';
import type { WatchRequest } from '../watch.js';
import { onConnection, optional, read, sessionWrite, type NoFields } from './operation.js';

export type PutRequest = {
  readonly key: string;
  readonly value: Uint8Array;
  readonly lease?: string;
  /** modRevision that the key must have; 0 = must not exist. */
  readonly ifRevision?: number;
  readonly previous?: boolean;
};
export type DeleteRequest = { readonly range: WireRange; readonly ifRevision?: number; readonly previous?: boolean };
export type GetRequest = {
  readonly key: string;
  readonly revision?: number;
  readonly consistency?: Consistency;
  /** Gives the plain past of a secret encrypted, in place of an error. */
  readonly sealed?: boolean;
};
export type RangeRequest = {
  readonly range: WireRange;
  readonly limit?: number;
  readonly revision?: number;
  readonly keysOnly?: boolean;
  readonly consistency?: Consistency;
};

export type WireComparison = {
  readonly range: WireRange;
  readonly result: 'equal' | 'notEqual' | 'greater' | 'less';
} & (
  | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Uint8Array }
  | { readonly target: 'lease'; readonly operand: string | null }
);
export type WireOperation =
  | ({ readonly op: 'put' } & PutRequest)
  | ({ readonly op: 'delete' } & DeleteRequest)
  | { readonly op: 'range'; readonly range: WireRange; readonly limit?: number; readonly keysOnly?: boolean }
  | ({ readonly op: 'txn' } & TxnRequest);
/**
 * Refused as a whole (TOO_LARGE) when it would read more than 10,000 records or 16 MiB of them, comparisons, ranges and previous
 * versions together. A `limit` keeps a range small. The same holds for a deletion that asks for previous versions.
 */
export type TxnRequest = {
  readonly compare: readonly WireComparison[];
  readonly success: readonly WireOperation[];
  readonly failure: readonly WireOperation[];
};

export type PutResult = { readonly revision: number; readonly previous?: WireRecord | null };
export type DeleteResult = {
  readonly revision: number;
  readonly deleted: number;
  readonly previous?: readonly WireRecord[];
};
export type GetResult = { readonly revision: number; readonly record: WireRecord | null };
export type RangeResult = {
  readonly revision: number;
  readonly records: readonly WireRecord[];
  readonly count: number;
  readonly more: boolean;
};
export type WireOperationResult =
  | ({ readonly op: 'put' } & PutResult)
  | ({ readonly op: 'delete' } & DeleteResult)
  | ({ readonly op: 'range' } & RangeResult)
  | ({ readonly op: 'txn' } & TxnResult);
export type TxnResult = {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly WireOperationResult[];
};

export type HistoryRequest = {
  readonly key: string;
  /** Only versions below it, to go on where an answer with `more` began. */
  readonly beforeRevision?: number;
};

/** The newest versions still held, as many as fit in an answer, oldest first; `record` null = deleted at `revision`. */
export type HistoryResult = {
  readonly revision: number;
  readonly versions: readonly {
    readonly revision: number;
    readonly record: WireRecord | null;
    /** These three come from the history of a setting. */
    readonly updatedAtMs?: number;
    readonly author?: string;
    readonly comment?: string;
  }[];
  /** There are older ones. */
  readonly more: boolean;
};

export const KV_OPERATIONS = {
  put: sessionWrite<PutRequest, PutResult & Warned>((request, limits) => checkPut(request, '', limits)),
  delete: sessionWrite<DeleteRequest, DeleteResult & Warned>((request) => checkKeyDelete(request, '')),
  txn: sessionWrite<TxnRequest, TxnResult>((request, limits) => checkTxn(request, '', limits)),
  compact: sessionWrite<{ readonly revision: number }, { readonly revision: number; readonly compactRevision: number }>(
    { revision: checkPositive },
  ),
  get: read<GetRequest, GetResult>(checkGet),
  range: read<RangeRequest, RangeResult>(checkRangeRequest),
  history: read<HistoryRequest, HistoryResult>({ key: checkKey, beforeRevision: optional(checkPositive) }),
  /** The request's own id names the watch from then on. */
  watch: onConnection<WatchRequest, { readonly watchId: number; readonly revision: number }>({
    range: checkRange,
    fromRevision: optional(checkPositive),
    previous: optional(checkBoolean),
  }),
  unwatch: onConnection<{ readonly watchId: number }, NoFields>({ watchId: checkPositive }),
};
