import type { NodeId } from '@latchkey/raft';
import type { Clock, Replica } from '@latchkey/replica';
import {
  BASE_CLUSTER_VERSION,
  BEHAVIOURS,
  CURRENT_BEHAVIOUR,
  type Behaviour,
  type StateReader,
} from '@latchkey/state-machine';
import { mayReturn } from '../health/process-health.js';
import type { KnownProcess, Standbys } from '../standby/standbys.js';
import { errorBodyOfReplica, WireError, wireError } from '../wire/wire-error.js';
import type { BuildVersion, PeerVersions } from './peer-versions.js';

const HELD_BACK = 'is held back by LATCHKEY_MAX_CLUSTER_VERSION';
const TOO_OLD = 'must be upgraded';
const POLL_MS = 20;
/** How long to wait for versions. Members of a new cluster have announced theirs by then. */
const ANNOUNCEMENT_WAIT_MS = 1_000;
const RAISE_WAIT_MS = 5_000;
/** The highest cluster version of each release that lacks a later one. */
const NEWEST_VERSIONS = {
  '0.2.': BEHAVIOURS.clusterVersion,
  '0.3.': BEHAVIOURS.fleet,
  '0.4.': BEHAVIOURS.plans,
  '0.5.': BEHAVIOURS.plans,
  '0.6.': BEHAVIOURS.sources,
};

export const isTooOld = (build: string, clusterVersion: number): boolean =>
  Object.entries(NEWEST_VERSIONS).some(([release, newest]) => build.startsWith(release) && clusterVersion > newest);

export type ClusterVersionParts = {
  readonly replica: Pick<Replica<unknown>, 'status' | 'readBarrier'>;
  readonly reader: Pick<StateReader, 'clusterVersion'>;
  readonly peers: Pick<PeerVersions, 'of' | 'own'>;
  readonly standbys?: Standbys | undefined;
  readonly clock: Clock;
};

/** This node's view of the replicated cluster version, and the gate for features that need a newer one. */
export class ClusterVersion {
  constructor(private readonly parts: ClusterVersionParts) {}

  /** The cluster version that this node has applied. */
  get current(): Behaviour {
    return this.parts.reader.clusterVersion;
  }

  /** Null for a member that is not connected or runs Latchkey 0.1. */
  buildOf(member: NodeId): BuildVersion | null {
    const { peers, replica } = this.parts;
    return member === replica.status().nodeId ? peers.own : peers.of(member);
  }

  /** The members, learners included, that keep the cluster from reaching `version`. */
  laggingMembers(version: number = CURRENT_BEHAVIOUR): NodeId[] {
    if (this.current >= version) return [];
    // The node stands for its processes, whose host names must not reach `/readyz`.
    if (this.laggingProcesses(version).length > 0) return [this.parts.replica.status().nodeId];
    const { voters, votersOutgoing, learners } = this.parts.replica.status().membership;
    const members = [...new Set([...voters, ...votersOutgoing, ...learners])].sort();
    return members.filter((member) => (this.buildOf(member)?.maxClusterVersion ?? BASE_CLUSTER_VERSION) < version);
  }

  /** The newest version that no member holds back; at least the current one. */
  reachable(): number {
    let version: number = CURRENT_BEHAVIOUR;
    while (this.laggingMembers(version).length > 0) version -= 1;
    return version;
  }

  /**
   * Resolves when the cluster has reached `version`. Waits for a raise that is about to happen, as in a new cluster.
   * @param feature names what was requested in the error message
   * @throws WireError UPGRADE_REQUIRED, or UNAVAILABLE without a leader
   */
  async require(feature: string, version: number): Promise<void> {
    if (this.current >= version) return;
    const { clock, replica } = this.parts;
    // This node may merely be behind.
    await replica.readBarrier().catch((error: unknown) => {
      const body = errorBodyOfReplica(error);
      throw body === null ? error : new WireError(body);
    });
    const startedAtMs = clock.nowMs();
    while (this.current < version) {
      const waitedMs = clock.nowMs() - startedAtMs;
      const lagging = this.laggingMembers(version);
      if (lagging.some((member) => this.buildOf(member) !== null || waitedMs >= ANNOUNCEMENT_WAIT_MS)) {
        throw this.refusal(feature, version, lagging);
      }
      if (waitedMs >= RAISE_WAIT_MS) throw wireError('UNAVAILABLE', 'the cluster version is being raised; retry later');
      await new Promise<void>((resolve) => void clock.setTimer(POLL_MS, resolve));
    }
  }

  private laggingProcesses(version: number): KnownProcess[] {
    const processes = this.parts.standbys?.processes() ?? [];
    return processes.filter((process) => mayReturn(process) && process.build.maxClusterVersion < version);
  }

  private refusal(feature: string, requiredVersion: number, laggingMembers: readonly NodeId[]): WireError {
    const processes = this.laggingProcesses(requiredVersion);
    const ofProcesses = processes.map(
      ({ name, build }) =>
        `process ${name} ${(build.supportedClusterVersion ?? 0) < requiredVersion ? TOO_OLD : HELD_BACK}`,
    );
    const ofMembers = laggingMembers.map((member) => `${member} ${this.whyLagging(member, requiredVersion)}`);
    const reasons = (processes.length > 0 ? ofProcesses : ofMembers).join(', ');
    const named = processes.length > 0 && { laggingProcesses: processes.map(({ name }) => name) };
    return wireError(
      'UPGRADE_REQUIRED',
      `${feature} needs cluster version ${requiredVersion}, but the cluster is at ${this.current}: ${reasons}`,
      { clusterVersion: this.current, requiredVersion, laggingMembers, ...named },
    );
  }

  private whyLagging(member: NodeId, requiredVersion: number): string {
    const build = this.buildOf(member);
    // An announcement gives the lower of the setting and of what the build supports.
    if (build !== null && !isTooOld(build.version, requiredVersion)) return HELD_BACK;
    return this.parts.replica.status().connectedPeers.includes(member) ? TOO_OLD : 'is not connected';
  }
}
