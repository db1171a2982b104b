import type { Verdict } from '../copies/verdict.js';

export type FoundCopy = {
  readonly reason: string;
  readonly verdict: Verdict;
  /** Nothing tells the store from the original after a restart of its server. */
  readonly mayBeRestart: boolean;
  readonly databaseNowMs: number;
  readonly declaredRevision: number | null;
};

/** Raises the store's revision. Returns that and its last log index. */
export type RenewStore = (copy: FoundCopy) => Promise<{ readonly revision: number; readonly lastIndex: number }>;

export type OriginCheck = {
  /** This process has served from the store before, and has found all its writes again. */
  readonly isReload: boolean;
  /** By the clock of the node that wrote it; null if the log does not tell. */
  readonly lastWriteAtMs: number | null;
  readonly renew: RenewStore;
};

/** Where the store's history is known to be complete. The only member of a cluster has no peer that would remember. */
export interface StoreOrigin {
  /**
   * Calls `renew` unless the loaded store is proved to be the original, and then records it as that.
   * @throws LogStoreError, and what `renew` throws
   */
  settle(check: OriginCheck): Promise<void>;
}
