import { assertNever, type NodeId, type Proposal } from '@latchkey/raft';
import { Applier } from '../apply/applier.js';
import { AppliedWaiters } from '../apply/applied-waiters.js';
import { ForwardedProposals } from '../proposals/forwarded-proposals.js';
import { LeaderRequests } from '../requests/leader-requests.js';
import type { KnownLeader, LeaderView } from '../leader-view.js';
import { LEADER_WAIT_ELECTION_TIMEOUTS, MAX_LEADER_BACKLOG_BYTES, OTHER_PEER_ELECTION_TIMEOUTS } from '../limits.js';
import { MembershipRequests } from '../requests/membership-requests.js';
import { OwnProposals } from '../proposals/own-proposals.js';
import type { DriverCalls } from '../driver-calls.js';
import { PeerRoster } from '../peer-roster.js';
import type { Clock } from '../ports/clock.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import { ProposalIntake } from '../proposals/proposal-intake.js';
import { Repeats } from '../proposals/repeats.js';
import { ReadRounds } from '../requests/read-rounds.js';
import type { ReplicaOptions } from '../replica-api.js';
import type { ReplicaError } from '../replica-error.js';
import { StateHashes } from '../apply/state-hashes.js';
import { SnapshotTransfers } from '../snapshots/snapshot-transfers.js';
import { TransferRequests } from '../requests/transfer-requests.js';

/** The driver's components that outlive a run of the Raft core: pending requests and the applied state. */
export type DriverParts<Outcome> = {
  readonly own: OwnProposals<Outcome>;
  readonly forwarded: ForwardedProposals;
  readonly intake: ProposalIntake<Outcome>;
  readonly repeats: Repeats;
  readonly applier: Applier<Outcome>;
  readonly appliedWaiters: AppliedWaiters;
  readonly reads: ReadRounds;
  readonly leaderRequests: LeaderRequests;
  readonly membership: MembershipRequests;
  readonly transfers: TransferRequests;
  readonly snapshots: SnapshotTransfers;
  readonly roster: PeerRoster;
  readonly stateHashes: StateHashes;
};

export function createDriverParts<Outcome>(
  options: ReplicaOptions<Outcome>,
  transport: DriverCalls,
): DriverParts<Outcome> {
  const { incarnation, observer } = options;
  const { nodeId, electionTimeoutMs, heartbeatIntervalMs } = options.raft;
  const leaderWaitMs = electionTimeoutMs * LEADER_WAIT_ELECTION_TIMEOUTS;
  const own = new OwnProposals<Outcome>({
    nodeId,
    incarnation,
    transport,
    clock: options.clock,
    maxUnrouted: options.maxQueuedInputs,
    maxPending: options.maxPendingProposals,
    maxUncommittedBytes: options.raft.maxUncommittedBytes,
    timeoutMs: options.proposalTimeoutMs,
    leaderWaitMs,
    handoverWaitMs: electionTimeoutMs,
  });
  const forwarded = new ForwardedProposals(transport, options.maxQueuedInputs);
  const applier = new Applier({
    stateMachine: options.stateMachine,
    incarnation,
    initialMembership: options.raft.initialMembership,
    onOwnOutcome: (sequence, outcome) => own.resolve(sequence, outcome),
    stateHash: options.stateHash,
  });
  const repeats = new Repeats(options.withoutRepeats, applier);
  return {
    own,
    forwarded,
    intake: new ProposalIntake(own, forwarded, repeats),
    repeats,
    applier,
    appliedWaiters: new AppliedWaiters(),
    reads: new ReadRounds({
      retryDelayMs: heartbeatIntervalMs,
      maxWaiting: options.maxQueuedInputs,
      firstReadId: (incarnation % READ_ID_RANGES) * READ_IDS_PER_RANGE + 1,
    }),
    leaderRequests: new LeaderRequests({
      transport,
      incarnation,
      nodeId,
      leaderWaitMs,
      timeoutMs: options.readTimeoutMs,
      serve: options.onLeaderRequest,
      onServeFailed: (from, error) =>
        observer.warning?.('leader request handler failed', { from, error: String(error) }),
    }),
    membership: new MembershipRequests({ calls: transport, timeoutMs: options.proposalTimeoutMs }),
    transfers: new TransferRequests({
      nodeId,
      calls: transport,
      clock: options.clock,
      successorWaitMs: electionTimeoutMs,
    }),
    snapshots: new SnapshotTransfers({ ...options, applier }, transport),
    roster: createRoster(options, transport),
    stateHashes: createStateHashes(options, applier, transport),
  };
}

function createRoster<Outcome>(options: ReplicaOptions<Outcome>, calls: DriverCalls): PeerRoster {
  const { nodeId, electionTimeoutMs } = options.raft;
  return new PeerRoster({
    nodeId,
    configured: options.configuredPeers,
    addresses: options.configuredAddresses ?? new Map(),
    transport: options.transport,
    sender: calls,
    clock: options.clock,
    askIntervalMs: electionTimeoutMs,
    keepOthersMs: OTHER_PEER_ELECTION_TIMEOUTS * electionTimeoutMs,
  });
}

function createStateHashes<Outcome>(
  { raft, identity, stateHash, clock, observer }: ReplicaOptions<Outcome>,
  applier: Applier<Outcome>,
  calls: DriverCalls,
): StateHashes {
  return new StateHashes({
    nodeId: raft.nodeId,
    isOn: stateHash !== undefined && (identity ?? null) !== null,
    sender: calls,
    clock,
    applier,
    observer,
    status: () => calls.runningStatus(),
    onDiverged: (why) => calls.loseHistory('diverged', why),
  });
}

/** The earliest deadline of any component. */
export function nextCallerDeadlineMs<Outcome>(parts: DriverParts<Outcome>): number {
  return Math.min(
    parts.own.nextDeadlineMs(),
    parts.reads.nextDeadlineMs(),
    parts.appliedWaiters.nextDeadlineMs(),
    parts.leaderRequests.nextDeadlineMs(),
    parts.membership.nextDeadlineMs(),
    parts.transfers.nextDeadlineMs(),
    parts.snapshots.nextDeadlineMs(),
    parts.roster.nextDeadlineMs(),
    parts.stateHashes.nextDeadlineMs(),
  );
}

export function expireCallers<Outcome>(parts: DriverParts<Outcome>, nowMs: number): void {
  parts.own.expire(nowMs);
  parts.reads.expire(nowMs);
  parts.appliedWaiters.expire(nowMs);
  parts.leaderRequests.expire(nowMs);
  parts.membership.expire(nowMs);
  parts.transfers.expire(nowMs);
  parts.snapshots.expire(nowMs);
  parts.roster.expire(nowMs);
  parts.stateHashes.expire(nowMs);
}

/** Fails every pending request: as OUTCOME_UNKNOWN if it was already sent, otherwise with `unsent`. */
export function failCallers<Outcome>(parts: DriverParts<Outcome>, unsent: ReplicaError, reason: string): void {
  parts.own.failAll(unsent, reason);
  parts.forwarded.clear();
  parts.reads.failAll(unsent);
  parts.leaderRequests.failAll(unsent, reason);
  parts.membership.failAll(unsent, reason);
  parts.transfers.failAll(reason);
}

/** The connection to a peer is open, or has closed. */
export function peerChanged<Outcome>(parts: DriverParts<Outcome>, peer: NodeId, isUp: boolean): void {
  if (isUp) {
    parts.snapshots.peerUp(peer);
    parts.stateHashes.peerUp();
    return;
  }
  parts.own.peerDown(peer);
  parts.leaderRequests.peerDown(peer);
  parts.snapshots.peerDown(peer);
}

/**
 * Dispatches a peer message that is not for the Raft core.
 * @param view null while this node is not participating
 */
export function takeOtherMessage<Outcome>(
  parts: DriverParts<Outcome>,
  view: LeaderView | null,
  from: NodeId,
  message: Exclude<PeerMessage, { readonly type: 'raft' }>,
): void {
  if (message.type === 'members') return parts.roster.told(message.membership);
  if (message.type === 'membersWanted') return parts.roster.answer(from);
  if (view === null || message.type === 'identity') return undefined;
  switch (message.type) {
    case 'forwardProposals':
      return parts.forwarded.receive(from, message.proposals, view);
    case 'proposalsRefused':
      return parts.own.refusedBy(from, message.sequences, message.reason);
    case 'leaderRequest':
      return parts.leaderRequests.serve(from, message.requestId, message.body, view);
    case 'leaderResponse':
      return parts.leaderRequests.answered(from, message.requestId, message.body);
    case 'leaderRequestRefused':
      return parts.leaderRequests.refused(from, message.requestId);
    case 'stateHashWanted':
      return parts.stateHashes.wanted(from, message.index, view);
    case 'stateHash':
      return parts.stateHashes.told(from, message);
    case 'snapshotChunk':
      return parts.snapshots.takeChunk(from, message, view);
    case 'snapshotProgress':
      return parts.snapshots.takeProgress(from, message);
    default:
      return assertNever(message);
  }
}

/** Sends waiting requests to the leader. If this node is the leader, returns the proposals to append now. */
export function routeToLeader<Outcome>(
  parts: DriverParts<Outcome>,
  leader: KnownLeader | null,
  log: { readonly unwrittenBytes: number },
  clock: Clock,
): readonly Proposal[] {
  const { own, forwarded, intake, leaderRequests, applier } = parts;
  if (leader === null) return [];
  if (leaderRequests.hasUnsent) leaderRequests.sendTo(leader.leaderId);
  if (leader.role === 'leader') {
    if (!own.mustSendNow && !forwarded.hasGathered) return [];
    const proposals = intake.take(leader, clock.wallTimeMs());
    if (Math.max(applier.backlogBytes, log.unwrittenBytes) < MAX_LEADER_BACKLOG_BYTES) return proposals;
    for (const { proposalId } of proposals) intake.refused(proposalId, 'overloaded');
    return [];
  }
  if (own.hasUnrouted) own.forwardTo(leader, parts.repeats);
  return [];
}

/**
 * Each process (see `ReplicaOptions.incarnation`) takes its read ids from one of this many ranges, so that a late
 * response to an earlier process matches no read of this one. The product of the two constants stays below 2^53.
 */
const READ_ID_RANGES = 2 ** 16;
const READ_IDS_PER_RANGE = 2 ** 36;
