/** How another process reaches and recognizes this one. It holds no secret. */
export type Contact = { readonly addresses: readonly string[]; readonly publicKey: string };

/** `stopping`: the process serves no more, and will not take over. */
export type ProcessState = 'standby' | 'loading' | 'active' | 'stopping';

/** Where a process last saw the store complete, and the public keys of the processes that could then take over. */
export type Home = {
  readonly place: string;
  readonly storeId: string;
  readonly peers: readonly string[];
  /** The peers that were still listed, but gone. */
  readonly absent?: readonly string[];
};

/** A process has compared the database at `place` with its memory. `from` is set if it knows the store from elsewhere. */
export type CopyReport = { readonly place: string; readonly from: Home | null };
/** What the stored data asks of a process. */
export type DataFacts = {
  /** The id of the last process that loaded it. */
  readonly loadedBy: string;
  readonly clusterVersion: number;
  /** The keys that current secrets are encrypted with. */
  readonly keys: readonly { readonly id: string; readonly check: string }[];
};

/** What a process publishes about itself. Other builds read it, so a field can be added but never changed. */
export type ProcessEntry = {
  /** The id under which it claims the store. A process that loses the claim takes a new one. */
  readonly id: string;
  /** For people: its host and port. */
  readonly name: string;
  readonly contact: Contact;
  readonly build: {
    readonly version: string;
    readonly maxClusterVersion: number;
    /** The highest version that the build can run, whatever its settings say. Default: `maxClusterVersion`. */
    readonly supportedClusterVersion?: number;
    /** The admin tokens in its settings, hashed as in the log. The active process installs them. */
    readonly tokenHashes?: { readonly bootstrap?: string; readonly recover?: string };
    readonly keys?: readonly { readonly id: string; readonly check: string }[];
  };
  readonly state: ProcessState;
  /** False once a standby has failed to reach the active process for a while. */
  readonly reachesActive: boolean;
  /** Absent in an entry that Latchkey 0.6 has left. */
  readonly report?: CopyReport | undefined;
  /** It is the owner, or has had a link to it. */
  readonly hasReachedOwner?: boolean;
  /** It has claimed the store, other than by taking it back, and the previous owner's clients have not come to it yet. */
  readonly isOnTrial?: boolean;
  /** This owner still serves, but is about to stop, so a standby should claim the store. */
  readonly isLeaving?: boolean;
  /** The public keys of the standbys that reach this owner, but that it cannot reach. */
  readonly unreached?: readonly string[];
  /** The owner's facts. The others repeat them, so that they outlast it. */
  readonly data?: DataFacts;
  /** The store is corrupt, and this process has, or lacks, the good state in memory. */
  readonly damage?: 'hasCopy' | 'noCopy';
};

export type ListedProcess = ProcessEntry & {
  /** Differs after each of its beats. Null if it has no session with this database, as in any copy of the database. */
  readonly heartbeat: string | null;
  /** It connects through a pooler, so a crash only makes its heartbeat stand still. */
  readonly isPooled?: boolean;
  /** Why a standby could not open a new connection lately, as a takeover must. */
  readonly connectProblem?: string | null;
  /** That result is older than a few seconds. */
  readonly isLoginStale?: boolean;
};

export type RosterView = {
  /** The id that has the store's claim; null if the store was never claimed. */
  readonly owner: string | null;
  /** Set if the owner is not listed, because it runs without standbys. Differs after each of its writes. */
  readonly unlistedHeartbeat: string | null;
  readonly processes: readonly ListedProcess[];
};

/**
 * The list of the processes that share one node's store. It only suggests when to take over: exclusion rests on the
 * store's claim. Calls reject with a `LogStoreError`.
 */
export interface Roster {
  /**
   * Publishes the entry, advances its heartbeat, and then reads. A new id ends the heartbeat of the one before. One call at a time.
   * @param wantsLogins the owner asks the standbys to bring their `connectProblem` up to date
   */
  beat(own: ProcessEntry, wantsLogins?: boolean): Promise<RosterView>;
  /** Claims the store for `id`, if `previousOwner` still has it. The next view tells whether it did. */
  claim(id: string, previousOwner: string | null): Promise<void>;
  /** Removes these entries, except the owner's, with the next beat. */
  forget(ids: readonly string[]): void;
  /** Registers the listener for hints that another process has changed its entry. A hint can be lost. */
  onChange(listener: () => void): void;
  /** Ends the heartbeat. Never rejects. */
  close(): Promise<void>;
}
