import type { KeyObject } from 'node:crypto';
import type { NodeId } from '@latchkey/raft';
import type { Behaviour } from '@latchkey/state-machine';
import type { IdentityLimitOptions } from './limit-options.js';
import type { Standbys } from '../ports/standbys.js';

/** Fits a node with 1 GiB of memory (docs/operate/quota.md). */
export const DEFAULT_QUOTA_BYTES = 256 * 1024 * 1024;

/** When an idle node drops from memory what its last checkpoint holds. */
export type RestOptions = {
  readonly intervalMs: number;
  /** The node rests after this many intervals in a row in which it neither wrote nor freed more than `quietBytes`. */
  readonly quietIntervals: number;
  readonly quietBytes: number;
  /** Less than this in new entries, old values and freed data is left in memory. */
  readonly minBytes: number;
};

/** The validated settings that the node service reads. */
export type NodeOptions = {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  /**
   * The cluster's first members and their peer URLs, including this node. For a node that joins, these are existing
   * members and itself.
   */
  readonly peers: ReadonlyMap<NodeId, string>;
  /** The joining nodes that `peers` does not name, and their peer URLs. */
  readonly joiningPeers: ReadonlyMap<NodeId, string>;
  /** Whether this node joins an existing cluster: it starts without members, and waits until the cluster adds it. */
  readonly join: boolean;
  /** False for a single node that has no peer listener: it refuses to add members. */
  readonly canHavePeers: boolean;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  /** A checkpoint of the applied state is saved after so many log entries. */
  readonly snapshotEntries: number;
  /** How many revisions of history are kept. 0 keeps all. */
  readonly historyRevisions: number;
  /** The maximum age of history. 0 means no limit. */
  readonly historyMaxAgeMs: number;
  /** How many bytes of past versions' values stay in memory. The rest is read from the database. */
  readonly historyMemoryBytes: number;
  /** The time from the end of one scrub of the database to the start of the next. 0 turns scrubbing off. */
  readonly verifyIntervalMs: number;
  readonly maxValueBytes: number;
  /** Lets a simulation set `StateMachineOptions.workPerStep`. */
  readonly applyWorkPerStep?: number | undefined;
  /** Lets a simulation change when the node rests. Default: `DEFAULT_REST`. */
  readonly rest?: RestOptions | undefined;
  /** Lets a test gather requests in virtual time. Default: only on the system's clock, because another may stand still. */
  readonly gathersRequests?: boolean | undefined;
  /** Default: `DEFAULT_IDENTITY_LIMITS`. */
  readonly identityLimits?: IdentityLimitOptions;
  /** Other machines can reach the client port. Default: false. */
  readonly listensBeyondLoopback?: boolean;
  /** The node serves no client while its cluster has no authentication. Default: false. */
  readonly requiresAuth?: boolean;
  /** The rules for signing in. `problems` says why their file was not loaded, and `issuerProblems` why keys were not. */
  readonly trust?: { problems(): readonly string[]; issuerProblems(): readonly string[] };
  /** The certificates of the ports that use TLS. `expiring` describes each one that expires soon. Default: none. */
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
  /** Lets a test run a cluster at 5 to 8, to have a version to raise. Default: `MIN_CLUSTER_VERSION`. */
  readonly minClusterVersion?: Behaviour;
  /** Prefixes of the locks that are held for long on purpose, and so are never a problem. Default: none. */
  readonly longHolds?: readonly string[];
  /** The processes that share this node's store. Set only with `LATCHKEY_STANDBY`. */
  readonly standbys?: Standbys;
};
