import type { ClaimMark } from './identity-store.js';

/** The fingerprints of the database in which the store's history is known to be complete. */
export type Origin = {
  readonly storeId: string;
  readonly tables: string;
  readonly server: string;
  /** Null until Latchkey 0.7 has served. Latchkey 0.6 leaves it as it is. */
  readonly place: string | null;
  /** The revision at which this history began; 0 for the first. It orders histories. */
  readonly firstRevision: number;
};

export type StoreFacts = {
  readonly storeId: string;
  readonly owner: string | null;
  readonly term: number;
  readonly lastIndex: number;
  readonly tables: string;
  readonly place: string;
  readonly hasLed: boolean;
  readonly isMarkedLost: boolean;
  readonly wasCreatedInPlace: boolean;
  /** The database server's clock. */
  readonly nowMs: number;
  readonly serverAgeMs: number;
  /** Null until the store is first used as a cluster's only member. */
  readonly origin: Origin | null;
};

export type ServerFingerprint = {
  /** Differs after a promotion or a point-in-time recovery, and on another installation. */
  readonly text: string;
  readonly wasNeverPromoted: boolean;
};

/** The end of a store's log, and its term at that time. */
export type LogEnd = Pick<StoreFacts, 'storeId' | 'term' | 'lastIndex'>;

/** What a heartbeat reads of the store. */
export type Sighting = {
  readonly place: string;
  readonly tables: string;
  readonly origin: Origin | null;
  readonly claim: ClaimMark | null;
  readonly end: LogEnd | null;
};

/** One connection to the database, as `CopyWatch` uses it. Reads that start in the same tick may share a round trip. */
export interface CopySession {
  /** Why a place does not tell one run of this server from the next; null if it does. */
  readonly whyRunIsUnknown: string | null;
  /** Names these very tables on this very run of their server. */
  readPlace(): Promise<string>;
  readServer(): Promise<ServerFingerprint>;
  /** Null if the store has no row. */
  readFacts(): Promise<StoreFacts | null>;
  /** False during a restore. */
  isWhole(): Promise<boolean>;
  /** Whether the store has not reached the claim's epoch, or has another mark for it. */
  lacksClaim(claim: ClaimMark): Promise<boolean>;
  /** Whether the log has an entry of a later term at that index. */
  isOverwritten(end: LogEnd): Promise<boolean>;
  /** Does nothing unless the store has the id `from`. Makes the active process check the store before its next write. */
  replaceStoreId(ids: { readonly from: string; readonly to: string }): Promise<void>;
  /** Records the origin and gives the store its id. False unless the store is as expected, and at the origin's place. */
  writeOrigin(expected: Pick<StoreFacts, 'owner' | 'storeId' | 'lastIndex'>, origin: Origin): Promise<boolean>;
}

/** The session of a process that has claimed the store. */
export interface OwnerSession extends CopySession {
  /** @throws LogStoreError if the server may lose a commit */
  checkDurability(): Promise<void>;
  /** Lets a restored store take a new snapshot. */
  skipUsedGenerations(): Promise<void>;
  /** Resets `isMarkedLost`. */
  eraseLoss(): Promise<void>;
}

/** The database that processes with standbys share. */
export interface CopyDatabase {
  /** @throws LogStoreError, and what `work` throws */
  asOwner<Result>(owner: string, work: (session: OwnerSession) => Promise<Result>): Promise<Result>;
}
