import type { Member, StatusResult } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { RejoinReason, ReplicaStatus } from '@latchkey/replica';
import type { ProcessHealth } from './process-health.js';
import type { NodeOptions } from '../../options/node-options.js';
import { whyNotAdmitted } from '../../cluster/admission-wait.js';
import type { ClusterNode } from '../../cluster/cluster-node.js';
import { BEHIND } from '../../cluster/follower-check.js';
import { VERSION } from '../../runtime/version.js';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { quotaStateOf } from '../../cluster/store/quota-alarm.js';
import { missingPeerKeys } from '../../cluster/encryption/key-agreement.js';
import { isStoreStalled } from '../../ports/standbys.js';

/** The status of one node, with whether it takes part in the cluster, and why not. */
export type NodeStatusResult = Required<Omit<StatusResult, 'standby'>> &
  Pick<StatusResult, 'standby'> &
  Pick<ReplicaStatus, 'phase' | 'rejoining' | 'storeTrouble'> & { readonly checksSecrets: true };
import { RESCUING } from '../../cluster/store/rescue.js';

const REJOIN_REASONS: Readonly<Record<RejoinReason, string>> = {
  replaced: 'its database was replaced',
  behind: 'its database was rolled back',
  corrupt: 'its database is damaged or has lost data',
  diverged: 'its state diverged from the majority',
};

export const LOADING = 'this node is loading its state';
const NO_AUTHENTICATION =
  'authentication is off and the client port listens beyond loopback, so anyone who can reach it has full access; ' +
  'see "latchkey auth enable --help"';

/** What this node says about itself and its cluster. */
export class NodeStatus {
  constructor(
    private readonly node: ClusterNode,
    private readonly settings: NodeOptions,
    private readonly processes: ProcessHealth | null = null,
  ) {}

  status(): NodeStatusResult {
    const { state } = this.node;
    const raft = this.replicaStatus();
    const { quotaBytes, dataBytes, keyCount } = state.reader;
    return {
      clusterId: this.settings.clusterId,
      historyId: state.reader.historyId,
      nodeId: this.settings.nodeId,
      role: roleOf(raft),
      term: raft.currentTerm,
      leaderId: raft.leaderId,
      commitIndex: raft.commitIndex,
      appliedIndex: raft.appliedIndex,
      firstLogIndex: raft.firstLogIndex,
      lastLogIndex: raft.lastLogIndex,
      checkpointIndex: raft.checkpointIndex,
      revision: state.reader.revision,
      stateHash: state.reader.stateHash,
      members: this.members(),
      version: VERSION,
      clusterVersion: state.reader.clusterVersion,
      supportedClusterVersion: CURRENT_BEHAVIOUR,
      laggingMembers: this.node.clusterVersion.laggingMembers(),
      quota: { state: quotaStateOf(state.reader), quotaBytes, dataBytes, keyCount },
      warnings: this.warnings(),
      checksSecrets: true,
      phase: raft.phase,
      rejoining: raft.rejoining,
      // In a rescue, the last trouble of the stopped replica would hide the corruption.
      storeTrouble: this.node.rescue === null ? storeTroubleOf(raft) : null,
      ...(this.processes && { standby: this.processes.status() }),
    };
  }

  warnings(): NonNullable<StatusResult['warnings']> {
    const { listensBeyondLoopback = false, bootstrapToken = '', certificates = [], secretFiles, trust } = this.settings;
    // Until it has caught up, a node cannot know whether authentication is on. It serves no data either.
    const isOpen = bootstrapToken === '' && this.node.hasCaughtUp && !this.node.state.reader.auth.isEnabled;
    const tooOld = this.node.floor.problem();
    return [
      ...(listensBeyondLoopback && isOpen ? [{ code: 'NO_AUTHENTICATION', message: NO_AUTHENTICATION }] : []),
      ...coded(
        'CERTIFICATE_EXPIRING',
        certificates.flatMap((each) => each.expiring()),
      ),
      ...coded(
        'TLS_FILES_REFUSED',
        certificates.flatMap((each) => each.refused?.() ?? []),
      ),
      ...coded('TRUST_FILE_REFUSED', trust?.problems() ?? []),
      ...coded('ISSUER_UNREACHABLE', trust?.issuerProblems() ?? []),
      ...coded('STORE_FAILING', [...this.node.writeTest.problems(), ...this.node.storeFailures.problems()]),
      ...coded(
        'STORE_CORRUPT',
        this.node.corruptionFoundBy === null ? [] : [`a ${this.node.corruptionFoundBy} found its store corrupt`],
      ),
      ...coded('SECRETS_UNREADABLE', this.node.hasCaughtUp ? this.node.unreadableSecrets.problems() : []),
      ...coded('ENCRYPTION_KEYS_DIFFER', missingPeerKeys(this.node.peers, this.node.replica.status().connectedPeers)),
      ...coded('ENCRYPTION_KEYS_DIFFER', this.processes?.keyProblems() ?? []),
      ...coded('SECRET_FILE_LOST', secretFiles?.problems() ?? []),
      ...coded('CLUSTER_VERSION_TOO_LOW', tooOld === null ? [] : [tooOld]),
      ...coded('STORE_BLOATED', this.node.storeBloat),
      ...coded('DATABASE_SLOW', this.node.storeDelays),
      ...coded('DURABILITY_WAIVED', this.node.durabilityWaivers),
      ...coded('STATE_DIFFERS', this.node.stateMismatches.problems()),
    ];
  }

  /** Explains why this node is not ready. Call it only if it is not. */
  whyNotReady(): string {
    if (this.node.rescue !== null) return RESCUING;
    const status = this.replicaStatus();
    const { leaderId, membership, phase, rejoining } = status;
    // A full or read-only store loads again between two failed writes.
    const storeTrouble =
      storeTroubleOf(status) ?? (leaderId === null ? this.node.storeFailures.recentWriteFailure() : null);
    if (phase === 'removed') return 'this node was removed from the cluster';
    if (storeTrouble !== null) return `this node cannot use its database at the moment: ${storeTrouble}`;
    if (phase === 'rejoining' && rejoining !== null) {
      if (this.processes && rejoining === 'corrupt')
        return `${REJOIN_REASONS[rejoining]}, and no other node has a copy; restore a backup`;
      const waiting = `${REJOIN_REASONS[rejoining]}: waiting for the leader to let it rejoin with an empty store`;
      return status.connectedPeers.length > 0
        ? waiting
        : `${waiting}. No other node is connected; if it is the only one, restore a backup, or a copy into an empty directory or database`;
    }
    if (status.isRestoring) return LOADING;
    const tooOld = this.node.floor.problem();
    if (tooOld !== null) return tooOld;
    if (this.settings.join && membership.voters.length === 0) return 'this node waits to be added to the cluster';
    if (phase === 'admitting') return whyNotAdmitted(status);
    if (leaderId !== null && this.node.isBehind) return BEHIND;
    return leaderId === null ? 'no leader is known' : 'this node has not caught up, or is stopping';
  }

  members(): readonly Member[] {
    const { membership, connectedPeers } = this.node.replica.status();
    const connected = new Set<NodeId>([...connectedPeers, this.settings.nodeId]);
    const member = (id: NodeId, role: Member['role']): Member => ({
      id,
      peerUrl: membership.addresses?.[id] ?? this.settings.peers.get(id) ?? '',
      role,
      connected: connected.has(id),
    });
    const voters = new Set([...membership.voters, ...membership.votersOutgoing]);
    return [
      ...[...voters].sort().map((id) => member(id, 'voter')),
      ...[...membership.learners].sort().map((id) => member(id, 'learner')),
    ];
  }

  /** An idle replica does not notice that its process has lost the database, and perhaps the claim. */
  private replicaStatus(): ReplicaStatus {
    const status = this.node.replica.status();
    const storeTrouble = this.settings.standbys?.cutOffBy ?? null;
    if (storeTrouble === null) return { ...status, isDiskStalled: isStoreStalled(status, this.settings.standbys) };
    return { ...status, role: 'follower', leaderId: null, storeTrouble };
  }
}

/** Turns messages into warnings with this code. Drops duplicates, because both ports often use the same files. */
const coded = (code: string, messages: readonly string[]): { code: string; message: string }[] =>
  [...new Set(messages)].map((message) => ({ code, message }));

/** What is wrong with the store, or null. A database that hangs is reported before the replica gives up on it. */
function storeTroubleOf({ storeTrouble, isDiskStalled }: ReplicaStatus): string | null {
  return storeTrouble ?? (isDiskStalled ? 'the database does not answer in time' : null);
}

/**
 * The role that clients see. A node without a vote is a learner, but a leader stays the leader until its removal is
 * complete.
 */
function roleOf({ role, nodeId, membership }: ReplicaStatus): StatusResult['role'] {
  if (role === 'leader') return role;
  if (!membership.voters.includes(nodeId) && !membership.votersOutgoing.includes(nodeId)) return 'learner';
  return role === 'preCandidate' ? 'candidate' : role;
}
