import type { LogIndex, NodeId, ProposalRefusal, Term } from '@latchkey/raft';
import { ByteSlab } from './byte-slab.js';
import type { KnownLeader, LeaderView } from '../leader-view.js';
import {
  MAX_COMMAND_BYTES,
  MAX_FORWARD_MESSAGE_BYTES,
  MAX_FORWARDED_BYTES,
  MAX_DEFERRED_PROPOSALS,
  MAX_LEADER_BACKLOG_BYTES,
  MAX_PENDING_BYTES,
  MAX_PROPOSAL_DEFERRAL_MS,
} from '../limits.js';
import { noLeader, overloaded, PendingProposals, type PendingProposal } from './pending-proposals.js';
import type { PeerSender } from '../peer-sender.js';
import type { Clock } from '../ports/clock.js';
import { resealProposal, sealProposal, stampLeaderTerm } from './proposal-envelope.js';
import type { Repeats } from './repeats.js';
import type { ProposeOptions } from '../replica-api.js';
import { ReplicaError } from '../replica-error.js';

const TWO_POW_32 = 2 ** 32;
/**
 * Each incarnation starts its sequence numbers in one of this many ranges, so that a refusal meant for an earlier
 * process matches no proposal of this one.
 */
const SEQUENCE_ORIGINS = 2 ** 16;

export type OwnProposalsOptions = {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly transport: PeerSender;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly maxUnrouted: number;
  /** For the error message; the leader enforces it. */
  readonly maxUncommittedBytes: number;
  readonly maxPending: number;
  readonly timeoutMs: number;
  /** A proposal that has not left this node after this long fails as NO_LEADER. */
  readonly leaderWaitMs: number;
  /** How long to hold proposals back from a leader that is transferring leadership. */
  readonly handoverWaitMs: number;
};

/**
 * The proposals made on this node. They are batched within a turn, then passed to the local core or forwarded to the
 * leader.
 *
 * A proposal is sent again only when its first copy can never be committed. That is certain if the receiver refused it,
 * or if this node has applied an entry of a later term without having applied the proposal: committed entries of an
 * earlier term precede all those of a later one.
 */
export class OwnProposals<Outcome> {
  private readonly pending: PendingProposals<Outcome>;
  /** Proposals that wait to be sent to a leader, and are in no log. Ordered by when they started waiting. */
  private unrouted: PendingProposal<Outcome>[] = [];
  private lastSequence: number;
  private readonly slab = new ByteSlab();
  /** Set while the leader of `term` is transferring leadership. */
  private handover: { readonly term: Term; readonly untilMs: number } | null = null;
  /** The earliest term among the proposals whose leader is gone and whose outcome is still undecided. */
  private earliestOpenTerm = Infinity;
  /** When the forwarding limit last held proposals back. */
  private lastFullMs = -Infinity;

  constructor(private readonly options: OwnProposalsOptions) {
    this.pending = new PendingProposals(options.timeoutMs);
    this.lastSequence = (options.incarnation % SEQUENCE_ORIGINS) * TWO_POW_32;
  }

  /** Proposals without an outcome yet. */
  get size(): number {
    return this.pending.size;
  }

  get pendingBytes(): number {
    return this.pending.byteCount;
  }

  /**
   * Whether proposals are waiting and may be sent: no leadership transfer is known, and the forwarding limit has room.
   */
  get hasUnrouted(): boolean {
    if (this.unrouted.length === 0 || !this.mayForward) return false;
    return this.handover === null || this.options.clock.nowMs() >= this.handover.untilMs;
  }

  private get mayForward(): boolean {
    return this.pending.forwardedBytes < MAX_FORWARDED_BYTES;
  }

  /**
   * Whether the waiting proposals must be sent now, because not all of them can be deferred; see
   * `ProposeOptions.canWait`.
   */
  get mustSendNow(): boolean {
    if (!this.hasUnrouted) return false;
    const { unrouted } = this;
    if (unrouted.length > MAX_DEFERRED_PROPOSALS) return true;
    const deferredSinceMs = this.options.clock.nowMs() - MAX_PROPOSAL_DEFERRAL_MS;
    return unrouted.some(({ canWait, startedAtMs }) => startedAtMs <= deferredSinceMs || canWait?.() !== true);
  }

  nextDeadlineMs(): number {
    const oldest = this.unrouted[0];
    if (oldest === undefined) return this.pending.nextDeadlineMs();
    const deferredUntilMs = oldest.canWait === null ? 0 : oldest.startedAtMs + MAX_PROPOSAL_DEFERRAL_MS;
    const leaderDeadlineMs = oldest.waitingSinceMs + this.options.leaderWaitMs;
    const handoverEndMs = this.hasUnrouted ? Infinity : (this.handover?.untilMs ?? Infinity);
    // An elapsed deferral is no longer a deadline: without a leader, the proposals keep waiting.
    const deferralEndMs = deferredUntilMs > this.options.clock.nowMs() ? deferredUntilMs : Infinity;
    return Math.min(leaderDeadlineMs, handoverEndMs, deferralEndMs, this.pending.nextDeadlineMs());
  }

  /** @throws ReplicaError (as a rejection) TOO_LARGE, OVERLOADED at once; see `Replica.propose` */
  propose(
    command: Uint8Array,
    nowMs: number,
    { canWait, isCurrent, count = 1 }: ProposeOptions = {},
  ): Promise<Outcome> {
    if (command.byteLength > MAX_COMMAND_BYTES) return Promise.reject(tooLarge(command.byteLength));
    const { size, byteCount } = this.pending;
    const isFull = size >= this.options.maxPending || byteCount + command.byteLength > MAX_PENDING_BYTES;
    if (isFull)
      return Promise.reject(
        overloaded(`${this.options.maxPending} pending proposals or ${MAX_PENDING_BYTES} bytes of them`),
      );
    if (this.unrouted.length >= this.options.maxUnrouted)
      return Promise.reject(overloaded(`${this.options.maxUnrouted} proposals waiting for a leader`));
    this.lastSequence += 1;
    const sequence = this.lastSequence;
    return new Promise<Outcome>((resolve, reject) => {
      const proposal: PendingProposal<Outcome> = {
        sequence,
        count,
        envelope: sealProposal({ incarnation: this.options.incarnation, sequence }, command, this.slab),
        startedAtMs: nowMs,
        waitingSinceMs: nowMs,
        route: null,
        isForwarded: false,
        appendedIndex: 0,
        refusedInTerm: 0,
        unknownAfterMs: Infinity,
        settled: false,
        canWait: canWait ?? null,
        isCurrent,
        resolve,
        reject,
      };
      this.pending.add(proposal);
      this.unrouted.push(proposal);
    });
  }

  /**
   * Takes the proposals that may go to this leader now, and marks them as sent. From here on they may end up in a log.
   */
  takeFor(view: KnownLeader): readonly PendingProposal<Outcome>[] {
    const route = { leaderId: view.leaderId, term: view.term };
    const isElsewhere = view.leaderId !== this.options.nodeId;
    const taken: PendingProposal<Outcome>[] = [];
    const kept: PendingProposal<Outcome>[] = [];
    for (const proposal of this.unrouted) {
      if (proposal.isCurrent?.() === false) this.pending.reject(proposal, noLeader());
      if (proposal.settled) continue;
      if (proposal.refusedInTerm >= view.term || !this.mayForward) {
        kept.push(proposal);
        continue;
      }
      proposal.route = route;
      if (isElsewhere) this.pending.forwarded(proposal);
      stampLeaderTerm(proposal.envelope, view.term);
      taken.push(proposal);
    }
    this.unrouted = kept;
    return taken;
  }

  /** Forwards waiting proposals to the leader in as few messages as the size limit allows. Any rest waits for room. */
  forwardTo(view: KnownLeader, repeats: Pick<Repeats, 'shortened'>): void {
    let message: Uint8Array[] = [];
    let byteCount = 0;
    for (const proposal of this.takeFor(view)) {
      const envelope = repeats.shortened(proposal.envelope);
      if (message.length > 0 && byteCount + envelope.byteLength > MAX_FORWARD_MESSAGE_BYTES) {
        this.options.transport.send(view.leaderId, {
          type: 'forwardProposals',
          proposals: message,
        });
        message = [];
        byteCount = 0;
      }
      message.push(envelope);
      byteCount += envelope.byteLength;
    }
    if (message.length > 0) {
      this.options.transport.send(view.leaderId, {
        type: 'forwardProposals',
        proposals: message,
      });
    }
  }

  /** Handles `proposalsRefused`: the node `from` has not appended these proposals and never will. */
  refusedBy(from: NodeId, sequences: readonly number[], reason: ProposalRefusal): void {
    for (const sequence of sequences) {
      const proposal = this.pending.find(sequence);
      if (proposal?.route?.leaderId === from) this.refused(proposal, reason);
    }
  }

  /** Handles a refusal by a remote leader or the local core: fails the proposal, or queues it to be sent again. */
  refused(proposal: PendingProposal<Outcome>, reason: ProposalRefusal): void {
    if (proposal.settled) return;
    switch (reason) {
      case 'overloaded':
        return this.pending.reject(
          proposal,
          overloaded(
            `${this.options.maxUncommittedBytes} bytes of uncommitted log entries on the leader, or ${MAX_LEADER_BACKLOG_BYTES} that it has not applied or written`,
          ),
        );
      case 'tooLarge':
        return this.pending.reject(proposal, tooLarge(proposal.envelope.byteLength));
      case 'notLeader':
        return this.waitForAnotherLeader(proposal);
      case 'transferring':
        return this.waitForHandover(proposal);
    }
  }

  resolve(sequence: number, outcome: Outcome): void {
    if (!this.mayForward) this.lastFullMs = this.options.clock.nowMs();
    this.pending.resolve(sequence, outcome);
  }

  /** The sequence number of the latest proposal; see `failSentUpTo`. */
  get latestSequence(): number {
    return this.lastSequence;
  }

  /** Fails, as OUTCOME_UNKNOWN, every sent proposal whose sequence number is at most `sequence`. */
  failSentUpTo(sequence: number, reason: string): void {
    this.pending.failLost((proposal) => proposal.sequence <= sequence, reason);
  }

  /**
   * A proposal sent to a previous leader may or may not commit. It gets `leaderWaitMs` to be applied, or to be proved
   * lost by `termApplied`, and then fails as OUTCOME_UNKNOWN.
   */
  leaderChanged(view: LeaderView, committedIndex: LogIndex): void {
    if (this.handover !== null && this.handover.term !== view.term) this.handover = null;
    const unknownAfterMs = this.options.clock.nowMs() + this.options.leaderWaitMs;
    for (const proposal of this.pending.sent(() => true)) {
      const { route, appendedIndex } = proposal;
      if (route === null || (appendedIndex > 0 && appendedIndex <= committedIndex)) continue;
      if (route.term === view.term && route.leaderId === view.leaderId) proposal.unknownAfterMs = Infinity;
      else if (proposal.unknownAfterMs === Infinity) {
        this.pending.unknownAfter(proposal, unknownAfterMs);
        this.earliestOpenTerm = Math.min(this.earliestOpenTerm, route.term);
      }
    }
  }

  /**
   * An entry of `term` was applied. Undecided proposals of earlier terms can no longer commit, so they are sent again.
   */
  termApplied(term: Term): void {
    if (term <= this.earliestOpenTerm) return;
    this.earliestOpenTerm = Infinity;
    for (const proposal of this.pending.sent(({ unknownAfterMs }) => unknownAfterMs < Infinity)) {
      const openTerm = proposal.route?.term ?? term;
      if (openTerm < term) this.waitForAnotherLeader(proposal);
      else this.earliestOpenTerm = Math.min(this.earliestOpenTerm, openTerm);
    }
  }

  /** This node is the leader, and its leadership transfer has failed. */
  handoverFailed(): void {
    this.handover = null;
  }

  /** The connection closed, so proposals in flight to that peer may or may not have arrived. */
  peerDown(peer: NodeId): void {
    this.pending.failLost(
      ({ route, unknownAfterMs }) => route?.leaderId === peer && unknownAfterMs === Infinity,
      `the connection to the leader ${peer} closed`,
    );
  }

  expire(nowMs: number): void {
    this.pending.expire(nowMs);
    const overdueSinceMs = nowMs - this.options.leaderWaitMs;
    let overdue = 0;
    for (const proposal of this.unrouted) {
      if (proposal.waitingSinceMs > overdueSinceMs) break;
      overdue += 1;
      const wasFull = !this.mayForward || this.lastFullMs >= proposal.waitingSinceMs;
      this.pending.reject(
        proposal,
        wasFull ? overloaded(`${MAX_FORWARDED_BYTES} bytes in flight to the leader`) : noLeader(),
      );
    }
    if (overdue > 0) this.unrouted.splice(0, overdue);
  }

  /** Proposals that were sent fail as OUTCOME_UNKNOWN, the others with `unsent`. */
  failAll(unsent: ReplicaError, reason: string): void {
    this.unrouted = [];
    this.pending.failAll(unsent, reason);
  }

  private waitForAnotherLeader(proposal: PendingProposal<Outcome>): void {
    proposal.refusedInTerm = proposal.route?.term ?? 0;
    this.waitAgain(proposal);
  }

  /** Retries at the next leader, or at the same one once its leadership transfer must have timed out. */
  private waitForHandover(proposal: PendingProposal<Outcome>): void {
    const { term } = proposal.route ?? { term: null };
    const nowMs = this.options.clock.nowMs();
    const isKnown = this.handover?.term === term && nowMs < this.handover.untilMs;
    if (term !== null && !isKnown) this.handover = { term, untilMs: nowMs + this.options.handoverWaitMs };
    this.waitAgain(proposal);
  }

  private waitAgain(proposal: PendingProposal<Outcome>): void {
    proposal.route = null;
    proposal.appendedIndex = 0;
    proposal.unknownAfterMs = Infinity;
    proposal.waitingSinceMs = this.options.clock.nowMs();
    this.lastSequence += 1;
    const sequence = this.lastSequence;
    this.pending.rename(proposal, sequence, resealProposal(proposal.envelope, sequence));
    this.unrouted.push(proposal);
  }
}

function tooLarge(byteCount: number): ReplicaError {
  return new ReplicaError(
    'TOO_LARGE',
    'never',
    `a command of ${byteCount} bytes exceeds the limit of ${MAX_COMMAND_BYTES} bytes`,
  );
}
