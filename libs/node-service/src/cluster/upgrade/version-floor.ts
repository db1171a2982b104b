import type { NodeId } from '@latchkey/raft';
import type { Clock, Replica } from '@latchkey/replica';
import { BEHAVIOURS, type Behaviour, type StateReader } from '@latchkey/state-machine';
import type { PartLogger } from '../../ports/loggers.js';
import type { PeerVersions } from './peer-versions.js';

/** A node serves only from this cluster version, so no code outside `apply` needs to know the earlier ones. */
export const MIN_CLUSTER_VERSION = BEHAVIOURS.jumps;

/** What an operator does with a cluster below `MIN_CLUSTER_VERSION`. */
export const UPGRADE_STEP =
  'take a backup, stop all nodes, remove LATCHKEY_MAX_CLUSTER_VERSION, and start this release on the same stores';

/** How long a node with an older store may lack a leader before it blames the version. */
const ELECTION_PATIENCE_MS = 5_000;

export type VersionFloorParts = {
  readonly replica: Pick<Replica<unknown>, 'status'>;
  readonly reader: Pick<StateReader, 'clusterVersion'>;
  readonly peers: Pick<PeerVersions, 'of'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Pick<PartLogger, 'warn'>;
};

/** Knows whether the cluster is too old for this node to serve, and why it stays so. */
export class VersionFloor {
  /** The highest version in the store, committed or not; 0 for a new store. */
  private storedVersion = 0;
  private loadedAtMs = 0;
  private isConfirmed = false;
  private logged: string | null = null;

  constructor(
    private readonly parts: VersionFloorParts,
    readonly version: Behaviour = MIN_CLUSTER_VERSION,
  ) {}

  /** Also true while the node has not applied its log. */
  get isBelow(): boolean {
    return this.parts.reader.clusterVersion < this.version;
  }

  /** The connected members whose settings forbid the raise. An absent one holds nothing back. */
  holders(): NodeId[] {
    const { replica, peers } = this.parts;
    const holds = (peer: NodeId): boolean => (peers.of(peer)?.maxClusterVersion ?? Infinity) < this.version;
    return replica.status().connectedPeers.filter(holds).sort();
  }

  /** Call with each version that is found in the store. */
  found(version: number): void {
    if (this.storedVersion === 0) this.loadedAtMs = this.parts.clock.nowMs();
    this.storedVersion = Math.max(this.storedVersion, version);
  }

  /** Call when this node has caught up with a leader that does not raise the version. */
  confirm(): void {
    this.isConfirmed = true;
  }

  /** The cause and the step, if the version keeps this node from serving. Null during a normal start. */
  problem(): string | null {
    const cause = this.isBelow ? this.cause() : null;
    if (cause === null) return null;
    const current = Math.max(this.storedVersion, this.parts.reader.clusterVersion);
    return `this release serves only from cluster version ${this.version}, but the cluster is at ${current}: ${cause}; ${UPGRADE_STEP}`;
  }

  /** Logs the problem when it is new. */
  report(): void {
    const problem = this.problem();
    if (problem === null || problem === this.logged) return;
    this.logged = problem;
    this.parts.logger.warn(problem);
  }

  private cause(): string | null {
    const { replica, clock } = this.parts;
    if (this.storedVersion >= this.version) return null;
    const { leaderId, nodeId, isRestoring } = replica.status();
    const holders = this.isConfirmed ? this.holders() : [];
    if (holders.length > 0) return `LATCHKEY_MAX_CLUSTER_VERSION holds it back on ${holders.join(', ')}`;
    if (leaderId !== null)
      return this.isConfirmed && leaderId !== nodeId ? `the leader ${leaderId} waits for another member` : null;
    const hasWaited = this.storedVersion > 0 && !isRestoring && clock.nowMs() - this.loadedAtMs >= ELECTION_PATIENCE_MS;
    return hasWaited ? 'there is no leader to raise it, and nodes before 0.7 cannot connect to this one' : null;
  }
}
