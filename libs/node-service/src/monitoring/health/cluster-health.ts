import type { ClusterHealthResult, Member, MemberHealth, NodeReport } from '@latchkey/contracts';
import { nodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { ClusterNode } from '../../cluster/cluster-node.js';
import type { NodeEvents } from '../../cluster/node-events.js';
import type { NodeStatus, NodeStatusResult } from './node-status.js';
import type { Standbys } from '../../ports/standbys.js';
import { FormerVoters } from './former-voters.js';
import type { StopIntent } from './stop-verdict.js';
import { PeerProbes } from './peer-probes.js';
import { RecentWrites } from './recent-writes.js';

/** A pooled standby hears of the request only with its next heartbeat. */
const LOGIN_PATIENCE_MS = 1_200;

type HealthParts = {
  readonly standbys?: Standbys | undefined;
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly status: NodeStatus;
  readonly clock: Clock;
};

type ProbeResponse = {
  readonly report: NodeReport<NodeStatusResult>;
  readonly wallTimeMs: number;
  /** The leader's replication progress, which gives the lag of members that do not respond. */
  readonly progress: readonly { readonly peer: string; readonly matchIndex: number }[];
  readonly stopIntent?: StopIntent | null | undefined;
  /** The learners that the node knows to have been voters. */
  readonly formerVoters?: readonly string[] | undefined;
};

type Health = ClusterHealthResult<NodeStatusResult>;
export type ProbedMember = Omit<MemberHealth<NodeStatusResult>, 'lagEntries'> &
  Pick<ProbeResponse, 'progress' | 'stopIntent' | 'formerVoters'>;

/** The state of every member, collected on demand over the peer connections. */
export class ClusterHealth {
  /** Whether this node intends to stop. Peers learn it from their probes. */
  stopIntent: () => StopIntent | null = () => null;
  private readonly probes: PeerProbes<ProbeResponse>;
  private readonly writes: RecentWrites;
  private readonly formerVoters = new FormerVoters();
  private inFlight: Promise<Health> | null = null;

  constructor(private readonly parts: HealthParts) {
    this.probes = new PeerProbes(parts.node.peers, parts.clock, () => this.ownResponse());
    this.writes = new RecentWrites(parts.clock);
    parts.events.onMembershipChanged((membership) => this.formerVoters.observe(membership));
    parts.events.onPersisted(({ durationMs }) => this.writes.add(durationMs));
  }

  /** Concurrent callers share one round of probes, which bounds the peer traffic. */
  survey(): Promise<Health> {
    this.inFlight ??= this.collect().finally(() => (this.inFlight = null));
    return this.inFlight;
  }

  /** A round of probes of its own, so that every response is newer than the call. */
  probeMembers(): Promise<ProbedMember[]> {
    const { nodeId: ownId, members } = this.parts.status.status();
    return Promise.all(members.map((member) => this.probe(member, member.id === ownId)));
  }

  private async collect(): Promise<Health> {
    if (this.parts.standbys !== undefined) await this.parts.standbys.checkLogins(LOGIN_PATIENCE_MS);
    const own = this.parts.status.status();
    const probed = await this.probeMembers();
    const commitIndex = Math.max(...probed.map(({ report }) => report?.status.commitIndex ?? 0));
    const leader = probed.find(({ id }) => id === own.leaderId);
    const members = probed.map(
      ({
        progress: _progress,
        stopIntent: _intent,
        formerVoters: _former,
        ...member
      }): MemberHealth<NodeStatusResult> => {
        // A matchIndex of 0 only says that this leader has not heard from the member.
        const known = leader?.progress.find(({ peer, matchIndex }) => peer === member.id && matchIndex > 0);
        const index = member.report?.status.appliedIndex ?? known?.matchIndex;
        return { ...member, lagEntries: index === undefined ? null : Math.max(0, commitIndex - index) };
      },
    );
    return { nodeId: own.nodeId, leaderId: own.leaderId, members };
  }

  private async probe(member: Member, isSelf: boolean): Promise<ProbedMember> {
    const { clock, node } = this.parts;
    const startMs = clock.nowMs();
    const response = isSelf ? this.ownResponse() : await this.probes.probe(nodeId(member.id));
    if (response === null) {
      const version = node.peers.of(nodeId(member.id))?.version ?? null;
      const connected = node.replica.status().connectedPeers.includes(nodeId(member.id));
      const unknown = { roundTripMs: null, clockOffsetMs: null, report: null, progress: [] };
      return { ...member, connected, reachable: false, version, ...unknown };
    }
    const { report, wallTimeMs, progress, stopIntent, formerVoters } = response;
    const roundTripMs = isSelf ? 0 : Math.ceil(clock.nowMs() - startMs);
    const clockOffsetMs = isSelf ? 0 : Math.round(wallTimeMs - clock.wallTimeMs() + roundTripMs / 2);
    const { version } = report.status;
    return {
      ...member,
      reachable: true,
      version,
      roundTripMs,
      clockOffsetMs,
      report,
      progress,
      stopIntent,
      formerVoters,
    };
  }

  private ownResponse(): ProbeResponse {
    const { node, status, clock } = this.parts;
    node.writeTest.request();
    const writeTestAgeMs = node.writeTest.ageMs;
    const notReady = node.isReady ? null : status.whyNotReady();
    return {
      report: {
        status: status.status(),
        notReady,
        disk: this.writes.latency(),
        ...(writeTestAgeMs !== undefined && { writeTestAgeMs }),
      },
      wallTimeMs: clock.wallTimeMs(),
      progress: node.replica.status().progress.map(({ peer, matchIndex }) => ({ peer, matchIndex })),
      stopIntent: this.stopIntent(),
      formerVoters: this.formerVoters.among(node.replica.status().membership),
    };
  }
}
