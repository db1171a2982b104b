import type { Clock } from '@latchkey/replica';
import type { ClusterNode } from '../cluster/cluster-node.js';
import { LOADING } from '../monitoring/health/node-status.js';
import type { ClusterHealth, ProbedMember } from '../monitoring/health/cluster-health.js';
import type { PartLogger } from '../ports/loggers.js';
import {
  stopVerdict,
  unsafe,
  type StopIntent,
  type StopVerdict,
  type VoterReport,
} from '../monitoring/health/stop-verdict.js';

/** How long this node counts as waiting to stop. The caller asks every second, so it has given up by then. */
export const WAITING_MS = 5_000;
/** The time that the caller has to stop the node. Until then, the others do not count on it. */
export const STOPPING_MS = 60_000;
/** A wait that has begun outlasts a peer's pause or restart of this length, although the majority is lost meanwhile. */
const RECOVERY_MS = 15_000;
const ONLY_COPY = 'but its store is corrupt, so save its data first (see STORE_CORRUPT)';

type SafeStopParts = {
  readonly node: ClusterNode;
  readonly health: ClusterHealth;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/** Decides whether this node may stop, and tells the others, so that two nodes never leave on the same evidence. */
export class SafeStop {
  private waitingUntilMs = -Infinity;
  private stoppingUntilMs = -Infinity;
  private neededAtMs = -Infinity;
  /** The unbroken series of verdicts that rest on a fault which may pass. */
  private doubt: { readonly firstMs: number; readonly lastMs: number } | null = null;
  private confirmations = 0;
  private logged = '';

  constructor(private readonly parts: SafeStopParts) {
    parts.health.stopIntent = () => this.intent();
  }

  /**
   * Decides whether this node may stop now. It needs no leader, and the node goes on voting whatever the verdict is.
   */
  async ask(takeTurns: boolean): Promise<StopVerdict> {
    const { clock, logger } = this.parts;
    if (this.intent() === null) this.logged = '';
    this.waitingUntilMs = clock.nowMs() + WAITING_MS;
    const first = await this.judge(takeTurns);
    const verdict = first.safe ? await this.confirm(takeTurns) : first;
    if (verdict.reason !== this.logged)
      logger.info(verdict.safe ? 'safe to stop' : 'waiting to stop', { reason: verdict.reason });
    this.logged = verdict.reason;
    return verdict;
  }

  /** Announces first and probes afterwards: of two nodes that do so together, at least one sees the other. */
  private async confirm(takeTurns: boolean): Promise<StopVerdict> {
    this.confirmations += 1;
    try {
      const verdict = await this.judge(takeTurns);
      if (verdict.safe) this.stoppingUntilMs = this.parts.clock.nowMs() + STOPPING_MS;
      return verdict;
    } finally {
      this.confirmations -= 1;
    }
  }

  private intent(): StopIntent | null {
    const nowMs = this.parts.clock.nowMs();
    if (this.confirmations > 0 || nowMs < this.stoppingUntilMs) return 'stopping';
    return nowMs < this.waitingUntilMs ? 'waiting' : null;
  }

  private async judge(takeTurns: boolean): Promise<StopVerdict> {
    const { node, health, clock } = this.parts;
    const { commitIndex } = node.replica.status();
    const members = await health.probeMembers();
    const { nodeId, leaderId, membership } = node.replica.status();
    const voters = members
      .filter(({ role }) => role === 'voter')
      .map((member) => ({ id: member.id, isConnected: member.connected, report: reportOf(member, commitIndex) }));
    const isChangingMembers =
      membership.votersOutgoing.length > 0 ||
      !areVoters(membership.voters, members) ||
      members.some(
        ({ report }) =>
          report?.notReady === null &&
          report.status.commitIndex >= commitIndex &&
          !areVoters(membership.voters, report.status.members),
      );
    // Taking a vote away needs a majority, so lost stores never leave a single voter. Its absent learners are new ones.
    const rejoining = members
      .filter((member) => mayRegainVote(member, members) && (member.connected || voters.length > 1))
      .map(({ id }) => id);
    const situation = { nodeId, hasLeader: leaderId !== null, isChangingMembers, voters, rejoining, takeTurns };
    const { safe, code, reason, isFutile, mayPass } = stopVerdict(situation);
    const nowMs = clock.nowMs();
    const firstMs = this.doubt !== null && nowMs < this.doubt.lastMs + STOPPING_MS ? this.doubt.firstMs : nowMs;
    this.doubt = mayPass ? { firstMs, lastMs: nowMs } : null;
    if (mayPass ? nowMs < firstMs + RECOVERY_MS : isFutile && takeTurns && nowMs < this.neededAtMs + RECOVERY_MS)
      return unsafe(`${reason}; waiting up to ${RECOVERY_MS / 1_000} s for that to change`);
    // A node that has just lost all its peers still names a leader for a moment. That does not show that it was needed.
    if (safe) this.neededAtMs = -Infinity;
    else if (members.some(({ id, connected }) => connected && id !== nodeId)) this.neededAtMs = nowMs;
    // Waiting cannot repair a store, and the restore that does needs this stop.
    const hasOnlyCopy = voters.length === 1 && voters[0]?.id === nodeId && node.corruptionFoundBy !== null;
    return { safe, code, reason: hasOnlyCopy ? `${reason}; ${ONLY_COPY}` : reason };
  }
}

function areVoters(ids: readonly string[], members: readonly Pick<ProbedMember, 'id' | 'role'>[]): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  return voters.length === ids.length && voters.every(({ id }) => ids.includes(id));
}

/** Only a former voter is promoted without an operator, so waiting for any other learner cannot help. */
function mayRegainVote({ id, role, report }: ProbedMember, members: readonly ProbedMember[]): boolean {
  if (role !== 'learner' || report?.status.rejoining === null) return false;
  // A learner that runs and still calls itself rejoining is waiting for its vote.
  return report?.status.phase === 'running' || members.some(({ formerVoters }) => formerVoters?.includes(id) === true);
}

function reportOf({ report, stopIntent }: ProbedMember, commitIndex: number): VoterReport | null {
  if (report === null) return null;
  const { phase, storeTrouble, appliedIndex, members } = report.status;
  return {
    takesPart: (phase === 'running' || report.notReady === LOADING) && storeTrouble === null,
    notReady: report.notReady,
    lagEntries: commitIndex - appliedIndex,
    connectedTo: members.filter(({ connected }) => connected).map(({ id }) => id),
    intent: stopIntent ?? null,
  };
}
