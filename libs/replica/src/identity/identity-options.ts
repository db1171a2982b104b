import type { Membership, NodeId } from '@latchkey/raft';
import type { Clock } from '../ports/clock.js';
import type { IdentityStore, StoreId } from '../ports/identity-store.js';
import type { LogStore } from '../ports/log-store.js';
import type { StoreWitness } from '../ports/store-witness.js';
import type { IdentityHost } from './identity-host.js';

/** What a replica needs to verify its store's identity, and to rejoin after losing data. */
export type IdentityOptions = {
  readonly store: IdentityStore;
  /** Returns a random id that no store has had. */
  readonly newStoreId: () => StoreId;
  /** Detects a store that is rolled back while the node is down. Without a witness, only peers can detect that. */
  readonly witness?: StoreWitness | undefined;
};

export type NodeIdentityOptions = IdentityOptions & {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly configured: Membership;
  readonly configuredPeers: readonly NodeId[];
  readonly reportsCallers: boolean;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly logStore: LogStore;
  readonly clock: Clock;
  readonly host: IdentityHost;
};
