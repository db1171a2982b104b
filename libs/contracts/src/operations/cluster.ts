import { read, type NoFields } from './operation.js';

export type StatusResult = {
  readonly clusterId: string;
  /** Changes when the cluster is recreated or restored. Null or absent until the node has loaded it. */
  readonly historyId?: string | null;
  readonly nodeId: string;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly term: number;
  readonly leaderId: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The log holds the entries from here on; those before are part of the checkpoint. */
  readonly firstLogIndex: number;
  readonly lastLogIndex: number;
  /** The entries up to here are part of the latest checkpoint; 0 = none yet. */
  readonly checkpointIndex: number;
  readonly revision: number;
  readonly stateHash: string;
  readonly members: readonly Member[];
  readonly version: string;
  /** The replicated version that decides which features are on. */
  readonly clusterVersion?: number;
  /** The newest cluster version that this node's build supports. */
  readonly supportedClusterVersion?: number;
  /** Members that hold the cluster version back: older builds, capped, or not connected. */
  readonly laggingMembers?: readonly string[];
  readonly quota?: {
    /** `warning` from 80 % of the quota on. */
    readonly state: 'ok' | 'warning' | 'exceeded';
    /** 0: unlimited. */
    readonly quotaBytes: number;
    readonly dataBytes: number;
    readonly keyCount: number;
  };
  /**
   * Unsafe settings of this node, which it also logs. `NO_AUTHENTICATION`: it listens beyond loopback with authentication off.
   * `CERTIFICATE_EXPIRING`: a certificate or CA that it uses expires soon. Also `TLS_FILES_REFUSED`, `STORE_FAILING`, `STORE_CORRUPT`,
   * `CLUSTER_VERSION_TOO_LOW`, `STORE_BLOATED`, `DATABASE_SLOW`, `DURABILITY_WAIVED`, `STATE_DIFFERS`, `SECRETS_UNREADABLE`,
   * `ENCRYPTION_KEYS_DIFFER` and `SECRET_FILE_LOST`. More codes may be added.
   */
  readonly warnings?: readonly { readonly code: string; readonly message: string }[];
  /** Present only with `LATCHKEY_STANDBY`. */
  readonly standby?: StandbyStatus;
};

/** The processes that share one node's database, as the active one sees them. */
export type StandbyStatus = {
  readonly processes: readonly ProcessStatus[];
  /** How many processes can fail without an outage. A failure of the database is never tolerated. */
  readonly toleratedProcessFailures: number;
  /** What a takeover loads, history included. Above a `ratio` of 1, calls other than renewals wait over 2.5 s. */
  readonly takeoverSize: {
    readonly versionCount: number;
    readonly byteCount: number;
    readonly roundTripMs: number;
    /** @asType number */
    readonly ratio: number;
  };
};

export type ProcessStatus = {
  /** Its host name and port. */
  readonly name: string;
  readonly role: 'active' | 'standby';
  /** `silent`: no heartbeat of it is seen. `absent`: it has no connection to the database. */
  readonly liveness: 'live' | 'silent' | 'absent';
  /** It is stopping, or `wait-safe-to-stop` has let it go. */
  readonly stopping: boolean;
  readonly canTakeOver: boolean;
  /** Why it cannot be counted on, such as `sends no heartbeat`. */
  readonly problem: string | null;
  /** If not, it takes no clients until it takes over. */
  readonly reachesActive: boolean;
  readonly addresses: readonly string[];
  readonly version: string;
  /** The highest cluster version that its build and its settings allow. */
  readonly maxClusterVersion: number;
  /** The first encrypts. */
  readonly encryptionKeyIds: readonly string[];
};

export type Member = {
  readonly id: string;
  /** Empty when the node asked does not know it. */
  readonly peerUrl: string;
  readonly role: 'voter' | 'learner';
  /** With the node that answers. */
  readonly connected: boolean;
};

/** Answer of `/v1/members`. */
export type MembersResult = {
  /** Who has answered for the cluster; null when no leader could be asked, and a node says what it knows by itself. */
  readonly leaderId: string | null;
  /** End of the leader's log. */
  readonly lastLogIndex: number;
  /** `matchIndex`: the entries up to here are known to be on its disk; null without a leader. */
  readonly members: readonly (Member & { readonly matchIndex: number | null })[];
};

/** Answer of `POST /v1/leadership/transfer`. */
export type TransferResult = { readonly leaderId: string };

/** A log write that takes longer than this counts as slow. It is one default heartbeat interval. */
export const SLOW_WRITE_MS = 100;

/** A node's log writes of the last five minutes. */
export type DiskLatency = {
  readonly writes: number;
  /** Writes that took longer than 100 ms. */
  readonly slowWrites: number;
  /** @asType number */
  readonly meanMs: number;
  /** @asType number */
  readonly maxMs: number;
};

/** What a node reports about itself. */
export type NodeReport<Status = StatusResult> = {
  readonly status: Status;
  /** The reason that `/readyz` gives; null if the node is ready. */
  readonly notReady: string | null;
  readonly disk: DiskLatency;
  /**
   * Asking for a report starts a test write, whose failure becomes the warning `STORE_FAILING`. This is the age of the last one that
   * has ended: null if none has, and absent if the build or the store has no such test.
   */
  readonly writeTestAgeMs?: number | null;
};

export type MemberHealth<Status = StatusResult> = Member & {
  /** The member responded to the probe. */
  readonly reachable: boolean;
  /** Null if the member is not connected. */
  readonly version: string | null;
  /** Committed log entries that the member lacks; null if unknown. */
  readonly lagEntries: number | null;
  /** @asType number */
  readonly roundTripMs: number | null;
  /** The member's wall clock minus that of the responding node, accurate to half of `roundTripMs`. @asType number */
  readonly clockOffsetMs: number | null;
  readonly report: NodeReport<Status> | null;
};

/** Response of `GET /v1/cluster`: every member, as seen from the node `nodeId`. */
export type ClusterHealthResult<Status = StatusResult> = {
  readonly nodeId: string;
  readonly leaderId: string | null;
  readonly members: readonly MemberHealth<Status>[];
  /** How this node dials its peers, whatever their `peerUrl` says. Absent if TLS is optional, or the transport is a plug-in. */
  readonly peerScheme?: 'http' | 'https';
};

/** Members and leadership are managed over HTTP only, by the node service's `Administration`. */
export const CLUSTER_OPERATIONS = {
  /** `nowMs`: the node's wall clock. Nodes of 1.0 send none. */
  status: read<NoFields, StatusResult & { readonly nowMs?: number }>({}),
};
