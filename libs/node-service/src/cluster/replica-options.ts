import { crc32 } from 'node:zlib';
import type { NodeId, RaftConfig } from '@latchkey/raft';
import type { CheckpointOptions, CheckpointPatience } from '@latchkey/replica';
import type { NodeOptions } from '../options/node-options.js';
import type { RandomSource } from '../ports/random.js';

/**
 * The longest that a follower waits before it asks for votes once the leader's connection has closed, so that two
 * rarely ask at once.
 */
const FAST_ELECTION_RETRY_MS = 30;
const MAX_IN_FLIGHT_APPENDS = 256;
const MAX_IN_FLIGHT_BYTES = 8 * 1024 * 1024;
const MAX_APPEND_BYTES = 512 * 1024;
export const MAX_UNCOMMITTED_BYTES = 64 * 1024 * 1024;
/**
 * How many entries are kept for a peer that was away briefly, such as for a restart. One that has missed more gets a
 * snapshot.
 */
const MAX_TRAILING_ENTRIES = 10_000;
/**
 * A checkpoint also begins after this many bytes of entries, so that large values neither fill the memory, which holds
 * the log, nor slow a restart. It is no lower because most versions of keys that are written often are gone by the next
 * checkpoint, and need never be saved (docs/internals/decisions/0022-pace-of-checkpoints.md).
 */
const CHECKPOINT_BYTES = 64 * 1024 * 1024;
/**
 * How long a checkpoint may be delayed. By default history is compacted 100,000 revisions later, and the versions that
 * go then need not be saved: with puts of 256 B that takes 32 MB of entries. A node that is written to less often saves
 * them.
 */
const CHECKPOINT_PATIENCE: CheckpointPatience = {
  passingRows: 10_000,
  maxDelayMs: 10_000,
  maxDelayBytes: 32 * 1024 * 1024,
};
const DISK_STALL_ELECTION_TIMEOUTS = 5;
const MAX_SEED = 2 ** 31;
/** The outcome of a proposal is unknown after this long. It allows for the round trips of a slow disk. */
const PROPOSAL_TIMEOUT_MS = 10_000;

/** When the applied state is saved, and how its snapshots are checked. */
export const checkpointOptions = (
  settings: NodeOptions,
): Omit<CheckpointOptions<unknown>, 'store' | 'stateMachine'> => ({
  everyEntries: settings.snapshotEntries,
  everyBytes: CHECKPOINT_BYTES,
  patience: CHECKPOINT_PATIENCE,
  crc32,
});

/** This node's position among the peers that it was started with, in an order that all of them know. */
export function placeAmongPeers({ nodeId, peers }: NodeOptions): { readonly number: number; readonly of: number } {
  const others = [...peers.keys()].filter((peer) => peer !== nodeId);
  return { number: others.filter((peer) => peer < nodeId).length, of: others.length + 1 };
}

/** All nodes that the settings name, with their peer URLs. */
export const knownPeers = ({
  peers,
  joiningPeers,
}: Pick<NodeOptions, 'peers' | 'joiningPeers'>): ReadonlyMap<NodeId, string> => new Map([...peers, ...joiningPeers]);

export const REPLICA_LIMITS = {
  maxQueuedInputs: 65_536,
  maxPendingProposals: 65_536,
  proposalTimeoutMs: PROPOSAL_TIMEOUT_MS,
  /** A read waits as long as an election may take. */
  readTimeoutMs: 5_000,
} as const;

/** Its reads and renewals wait for up to two statements, each of which may take a quarter of the default TTL. */
export const SOLE_VOTER_LIMITS = { readTimeoutMs: 6_000 } as const;

export function raftConfig(settings: NodeOptions, random: RandomSource): RaftConfig {
  return {
    nodeId: settings.nodeId,
    initialMembership: { voters: settings.join ? [] : [...settings.peers.keys()], votersOutgoing: [], learners: [] },
    heartbeatIntervalMs: settings.heartbeatMs,
    electionTimeoutMs: settings.electionTimeoutMs,
    fastElectionRetryMs: Math.min(FAST_ELECTION_RETRY_MS, settings.electionTimeoutMs),
    maxInFlightAppends: MAX_IN_FLIGHT_APPENDS,
    maxInFlightBytes: MAX_IN_FLIGHT_BYTES,
    maxAppendBytes: MAX_APPEND_BYTES,
    maxUncommittedBytes: MAX_UNCOMMITTED_BYTES,
    trailingEntries: Math.min(MAX_TRAILING_ENTRIES, settings.snapshotEntries),
    diskStallTimeoutMs: DISK_STALL_ELECTION_TIMEOUTS * settings.electionTimeoutMs,
    seed: random.integer(MAX_SEED),
  };
}

/** 48 random bits naming this run of the process. */
export const randomIncarnation = (random: RandomSource): number => random.integer(2 ** 48 - 1);
