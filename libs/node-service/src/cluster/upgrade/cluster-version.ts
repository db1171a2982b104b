import type { NodeId } from '@latchkey/raft';
import type { Clock, Replica } from '@latchkey/replica';
import { CURRENT_BEHAVIOUR, type Behaviour, type StateReader } from '@latchkey/state-machine';
import { mayReturn, type KnownProcess, type Standbys } from '../../ports/standbys.js';
import { errorBodyOfReplica, WireError, wireError } from '../../wire/wire-error.js';
import type { BuildVersion, PeerVersions } from './peer-versions.js';
import type { VersionFloor } from './version-floor.js';

const POLL_MS = 20;
/** How long to wait for versions. Members of a new cluster have announced theirs by then. */
export const ANNOUNCEMENT_WAIT_MS = 1_000;
const RAISE_WAIT_MS = 5_000;

const whyBehind = ({ supportedClusterVersion = 0 }: Partial<BuildVersion>, requiredVersion: number): string =>
  supportedClusterVersion < requiredVersion ? 'must be upgraded' : 'is held back by LATCHKEY_MAX_CLUSTER_VERSION';

export type ClusterVersionParts = {
  readonly replica: Pick<Replica<unknown>, 'status' | 'readBarrier'>;
  readonly reader: Pick<StateReader, 'clusterVersion'>;
  readonly peers: Pick<PeerVersions, 'of' | 'own'>;
  readonly floor: Pick<VersionFloor, 'version'>;
  readonly standbys?: Standbys | undefined;
  readonly clock: Clock;
};

/** This node's view of the replicated cluster version, and the gate for features that need a newer one. */
export class ClusterVersion {
  constructor(private readonly parts: ClusterVersionParts) {}

  /** The version under which this node proposes: the one that it has applied, or the floor, for which proposals wait. */
  get current(): Behaviour {
    const { reader, floor } = this.parts;
    return reader.clusterVersion < floor.version ? floor.version : reader.clusterVersion;
  }

  /** Null for a member that is not connected, or has not announced its build yet. */
  buildOf(member: NodeId): BuildVersion | null {
    const { peers, replica } = this.parts;
    return member === replica.status().nodeId ? peers.own : peers.of(member);
  }

  /** The members, learners included, that keep the cluster from reaching `version`. */
  laggingMembers(version: number = CURRENT_BEHAVIOUR): NodeId[] {
    if (this.parts.reader.clusterVersion >= version) return [];
    // The node stands for its processes, whose host names must not reach `/readyz`.
    if (this.laggingProcesses(version).length > 0) return [this.parts.replica.status().nodeId];
    const { voters, votersOutgoing, learners } = this.parts.replica.status().membership;
    const members = [...new Set([...voters, ...votersOutgoing, ...learners])].sort();
    return members.filter((member) => (this.buildOf(member)?.maxClusterVersion ?? 0) < version);
  }

  /** The newest version that no member holds back; at least the current one. */
  reachable(): number {
    let version: number = CURRENT_BEHAVIOUR;
    while (version > this.current && this.laggingMembers(version).length > 0) version -= 1;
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
    const ofProcesses = processes.map(({ name, build }) => `process ${name} ${whyBehind(build, requiredVersion)}`);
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
    return build === null ? 'is not connected' : whyBehind(build, requiredVersion);
  }
}
