import type { Requester } from '@latchkey/contracts';
import type { RangeReader } from './key-reader.js';

export const MAX_AUTHOR_BYTES = 128;
export const MAX_COMMENT_BYTES = 1_024;

/** A null value deletes the key. */
export type KeyWrite = {
  readonly key: string;
  readonly value: string | null;
  /** Attaches the key to a lease that ends when the caller goes away. */
  readonly isLeased?: boolean;
};

/** One transaction. */
export type KeyChange = {
  /** The `modRevision` that each key must have; 0 if it must not exist. */
  readonly ifRevisions: Readonly<Record<string, number>>;
  /** No key with this prefix may have been written after the revision. */
  readonly ifNoneNewer?: { readonly prefix: string; readonly revision: number };
  readonly writes: readonly KeyWrite[];
};

/** What the controls of jobs and groups need from a client. The SDK and the dashboard each provide one. */
export type ControlStore = {
  readonly read: RangeReader;
  /** Resolves to the transaction's revision, or to null if a condition did not hold. */
  readonly commit: (change: KeyChange) => Promise<number | null>;
  /** Milliseconds since 1970. */
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  /** The author of a control that names none. */
  readonly author: string;
};

export type ControlOptions = {
  /** Who asks, in up to 128 bytes. Default: the client's name and host. */
  readonly author?: string | undefined;
  /** Why, in up to 1,024 bytes. */
  readonly comment?: string | undefined;
};

/** A control that was refused. `CONFLICT`: the state of the job or group does not allow it. */
export class ControlError extends Error {
  override readonly name: string = 'ControlError';

  constructor(
    readonly code: 'NOT_FOUND' | 'CONFLICT' | 'INVALID_ARGUMENT' | 'OUTCOME_UNKNOWN',
    message: string,
  ) {
    super(message);
  }
}

/** @throws ControlError for an author or comment that is too long */
export function requesterOf(store: ControlStore, { author, comment }: ControlOptions): Requester {
  checkText('author', author, MAX_AUTHOR_BYTES);
  checkText('comment', comment, MAX_COMMENT_BYTES);
  return { author: author || store.author, comment: comment || null, atMs: store.nowMs() };
}

function checkText(field: string, text: unknown, maxBytes: number): void {
  if (text !== undefined && (typeof text !== 'string' || new TextEncoder().encode(text).length > maxBytes))
    throw new ControlError('INVALID_ARGUMENT', `${field} must be text of at most ${maxBytes} bytes`);
}
