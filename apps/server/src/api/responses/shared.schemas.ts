import type { ConfigWarning, ErrorBody, Warned, WireRecord } from '@latchkey/contracts';

export type JsonValueFields = {
  /** Any JSON value. */
  readonly value: unknown;
  /** The stored bytes are not JSON, and `value` is their text. */
  readonly raw?: boolean;
  /** The stored bytes, if they are not UTF-8. */
  readonly valueBase64?: string;
};

export type VersionFields = Pick<WireRecord, 'createRevision' | 'modRevision' | 'version' | 'lease'>;
export type Written = { readonly revision: number } & Warned;
export type Deleted = Written & { readonly deleted: number };

export type SharedSchemas = {
  ApiError: Omit<ErrorBody, 'code' | 'retry'> & {
    /** Stable, but releases may add codes. @openEnum */
    readonly code: ErrorBody['code'];
    /** safe: not executed. onlyIfIdempotent: may have been executed. never: would fail again. */
    readonly retry: ErrorBody['retry'];
  };
  Written: Written;
  Deleted: Deleted;
  SettingWarning: ConfigWarning;
};
