// Values are bytes in `@latchkey/contracts`, and text or base64 over HTTP.
import type { ResultOf } from '@latchkey/contracts';
import type { Deleted, VersionFields, Written } from './shared.schemas.js';

type Entry = {
  readonly key: string;
  readonly value?: string;
  /** In place of `value`, for bytes that are not UTF-8. */
  readonly valueBase64?: string;
};
type KeyRecord = Entry & VersionFields;
type KeyList = {
  readonly revision: number;
  readonly count: number;
  readonly more: boolean;
  readonly records: readonly KeyRecord[];
};

/** A `key`, a `prefix`, or `from` and `to`. */
type KeyRange = {
  readonly key?: string;
  readonly prefix?: string;
  readonly from?: string;
  /** Exclusive. */
  readonly to?: string;
};
type InRange = KeyRange & { readonly range?: KeyRange };
type WriteOptions = { readonly ifRevision?: number; readonly previous?: boolean };

type TxnComparison = InRange & {
  readonly target: 'version' | 'createRevision' | 'modRevision' | 'value' | 'lease';
  readonly result: 'equal' | 'notEqual' | 'greater' | 'less';
  readonly operand?: number | string | null;
  readonly operandBase64?: string;
};
type TxnOperation =
  | ({ readonly op: 'put'; readonly lease?: string } & Entry & WriteOptions)
  | ({ readonly op: 'delete' } & InRange & WriteOptions)
  | ({ readonly op: 'range'; readonly limit?: number; readonly keysOnly?: boolean } & InRange)
  | {
      readonly op: 'txn';
      readonly compare?: readonly TxnComparison[];
      readonly success?: readonly TxnOperation[];
      readonly failure?: readonly TxnOperation[];
    };

type TxnResult = { readonly revision: number; readonly succeeded: boolean; readonly responses: readonly TxnResponse[] };
type TxnResponse =
  | ({ readonly op: 'put'; readonly previous?: KeyRecord | null } & Written)
  | ({ readonly op: 'delete'; readonly previous?: readonly KeyRecord[] } & Deleted)
  | ({ readonly op: 'range' } & KeyList)
  | ({ readonly op: 'txn' } & TxnResult);

export type KvSchemas = {
  KeyRange: KeyRange;
  KeyRecord: KeyRecord;
  KeyList: KeyList;
  KeyEvent:
    | ({ readonly type: 'put'; readonly revision: number } & KeyRecord)
    | { readonly type: 'delete'; readonly revision: number; readonly key: string };
  CompactResponse: ResultOf<'compact'>;
  TxnComparison: TxnComparison;
  TxnOperation: TxnOperation;
  TxnResult: TxnResult;
  TxnResponse: TxnResponse;
};
