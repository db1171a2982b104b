import { errorBody, type ErrorBody } from './errors.js';
import type { WireRange, WireRecord } from './records.js';

/** `isConcealed`: the plain past of a setting that has become a secret. Its value is encrypted, so it is not what was stored. */
export type WatchedRecord = WireRecord & { readonly isConcealed?: true };

export type WireEvent =
  | { readonly type: 'put'; readonly record: WatchedRecord; readonly previous: WatchedRecord | null }
  | {
      readonly type: 'delete';
      readonly key: string;
      readonly revision: number;
      readonly previous: WatchedRecord | null;
    };

/** The error for a reader of raw keys that asks for such a past. */
export const concealedPast = (
  errorCode: 'SECRET_UNAVAILABLE' | 'COMPACTED',
  key: string,
  details: { readonly compactRevision?: number } = {},
): ErrorBody =>
  errorBody(
    errorCode,
    `${key.replace(/^config\//, '')} overlaps a secret now, or has become one; read its past with "config history --reveal" or "config diff --reveal" (reveal: true)`,
    { reason: 'notRevealed', key, ...details },
  );

export type WatchRequest = {
  readonly range: WireRange;
  /** First revision wanted (inclusive); absent = only what comes after the watch was made. */
  readonly fromRevision?: number;
  /** Send the version before each change. */
  readonly previous?: boolean;
};

export type WatchMessage =
  /** First message. Events from `revision` + 1 on (or from the asked revision) follow. */
  | { readonly type: 'created'; readonly revision: number }
  /** All events of each revision are together in one message. `revision` = the last one in it: resume at `revision` + 1. */
  | { readonly type: 'events'; readonly revision: number; readonly events: readonly WireEvent[] }
  /** Nothing that matches has happened up to and including `revision`. */
  | { readonly type: 'progress'; readonly revision: number }
  /** Over: COMPACTED (with `compactRevision`), or OVERLOADED when the client read too slowly (resume at the last revision + 1). */
  | { readonly type: 'ended'; readonly error: ErrorBody };
