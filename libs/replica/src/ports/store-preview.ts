import type { LogEntry } from '@latchkey/raft';
import type { StateRow } from './checkpoint-store.js';

/** Reads small parts of a sole voter's store, which this process has claimed and is about to load. Calls throw `LogStoreError`. */
export interface StorePreview {
  /** From one snapshot: the checkpoint's rows whose first byte is one of `sections`, in key order, and the whole log after it. */
  read(
    sections: readonly number[],
  ): Promise<{ readonly rows: readonly StateRow[]; readonly tail: readonly LogEntry[] }>;
  /** The newest version, unless it is a deletion, of each key with one of these prefixes in the checkpoint that was read. */
  readCurrentVersions(prefixes: readonly string[]): Promise<readonly StateRow[]>;
  /** Resolves if this process had the claim on that very store at some moment of the call. Calls must not overlap. */
  confirmClaim(): Promise<void>;
  close(): void;
}
