import type { KeyObject } from 'node:crypto';
import type { NodeId } from '@latchkey/raft';
import type { IdentityLimitOptions } from './limits/limit-options.js';
import type { RestOptions } from './cluster/rest.js';

/** Fits a node with 1 GiB of memory (docs/operate/quota.md). */
export const DEFAULT_QUOTA_BYTES = 256 * 1024 * 1024;

/** The validated settings that the node service reads. */
export type NodeOptions = {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  /** The cluster's first members and their peer URLs, this one too; for a node that joins: members, and itself. */
  readonly peers: ReadonlyMap<NodeId, string>;
  /** Nodes that join, and their peer URLs, as far as `peers` does not name them. */
  readonly joiningPeers: ReadonlyMap<NodeId, string>;
  /** Not one of the first members: begins without any, and waits until the cluster adds it. */
  readonly join: boolean;
  /** False for a single node that has no peer listener: it refuses to add members. */
  readonly canHavePeers: boolean;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  /** A checkpoint of the applied state is saved after so many log entries. */
  readonly snapshotEntries: number;
  /** Revisions of history that are kept; 0 = all. */
  readonly historyRevisions: number;
  /** Older history is not kept; 0 = however old. */
  readonly historyMaxAgeMs: number;
  /** Values of versions that are not current: more of them than this are read from the database. */
  readonly historyMemoryBytes: number;
  /** The database is looked at for damage this long after the last look has ended; 0 = never. */
  readonly verifyIntervalMs: number;
  readonly maxValueBytes: number;
  /** For simulations: see `StateMachineOptions.workPerStep`. */
  readonly applyWorkPerStep?: number | undefined;
  /** For simulations. Default: `DEFAULT_REST`. */
  readonly rest?: RestOptions | undefined;
  /** Default: `DEFAULT_IDENTITY_LIMITS`. */
  readonly identityLimits?: IdentityLimitOptions;
  /** Other machines can reach the client port. Default: false. */
  readonly listensBeyondLoopback?: boolean;
  /** Of the ports that use TLS. `expiring` describes each certificate that expires soon. Default: none. */
  readonly certificates?: readonly { expiring(): readonly string[]; refused?(): readonly string[] }[];
  /** Describes each file that a setting was read from, and that a restart could not use. Default: none. */
  readonly secretFiles?: { problems(): readonly string[] };
  /** Turns authentication on with this admin token, unless it is on already. Empty: none. */
  readonly bootstrapToken?: string;
  /** Installed once as a further admin token. Empty: none. */
  readonly recoveryToken?: string;
  /** AES-256 keys for secret settings, by id. The first encrypts. Default: none. */
  readonly encryptionKeys?: ReadonlyMap<string, KeyObject>;
  /** The quota that this node replicates when it leads; 0 = unlimited. Default: `DEFAULT_QUOTA_BYTES`. */
  readonly quotaBytes?: number;
  /** The cluster version is not raised above this while the node is a member. Default: the newest. */
  readonly maxClusterVersion?: number;
};
