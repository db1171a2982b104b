import type { LogIndex, NodeId, Term } from '@latchkey/raft';
import { ReplicaError } from '../replica-error.js';

/**
 * The leader and term that a proposal was sent to. That copy cannot be appended by another leader or in another term.
 */
export type ProposalRoute = { readonly leaderId: NodeId; readonly term: Term };

/** A proposal of this node whose caller waits for the outcome. */
export type PendingProposal<Outcome> = {
  sequence: number;
  /** See `ProposeOptions.count`. */
  readonly count: number;
  envelope: Uint8Array;
  readonly startedAtMs: number;
  /** When it started waiting for a leader. */
  waitingSinceMs: number;
  /** Where it was sent; null while no other node and no log can have it. */
  route: ProposalRoute | null;
  /** Whether it was forwarded to another node, and so counts towards `forwardedBytes`. */
  isForwarded: boolean;
  /** Its index in the local log; 0 unless this node appended it as leader. */
  appendedIndex: LogIndex | 0;
  /** The leader of this term has refused it, so it waits for another. */
  refusedInTerm: Term | 0;
  /** When it fails as OUTCOME_UNKNOWN, set once the leader that it was sent to is gone; otherwise Infinity. */
  unknownAfterMs: number;
  settled: boolean;
  /** See `ProposeOptions.canWait`; null if it must not be deferred. */
  readonly canWait: (() => boolean) | null;
  /** See `ProposeOptions.isCurrent`. */
  readonly isCurrent: (() => boolean) | undefined;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
};

const TWO_POW_32 = 2 ** 32;

/** Every proposal of this node that has no outcome yet, by sequence. */
export class PendingProposals<Outcome> {
  /** Keyed by the low 32 bits: small integers make cheap keys, and those of one process differ in them. */
  private readonly byKey = new Map<number, PendingProposal<Outcome>>();
  private deadlineBoundMs = Infinity;
  private count = 0;
  private allBytes = 0;
  private sentBytes = 0;

  constructor(private readonly timeoutMs: number) {}

  get size(): number {
    return this.count;
  }

  /** Total size of the pending envelopes. */
  get byteCount(): number {
    return this.allBytes;
  }

  /** Total size of the pending envelopes that were forwarded to another node. */
  get forwardedBytes(): number {
    return this.sentBytes;
  }

  /** A lower bound of the proposals' deadlines. */
  nextDeadlineMs(): number {
    return this.deadlineBoundMs;
  }

  add(proposal: PendingProposal<Outcome>): void {
    this.byKey.set(keyOf(proposal.sequence), proposal);
    this.count += proposal.count;
    this.allBytes += proposal.envelope.byteLength;
    this.deadlineBoundMs = Math.min(this.deadlineBoundMs, proposal.startedAtMs + this.timeoutMs);
  }

  forwarded(proposal: PendingProposal<Outcome>): void {
    proposal.isForwarded = true;
    this.sentBytes += proposal.envelope.byteLength;
  }

  find(sequence: number): PendingProposal<Outcome> | undefined {
    const proposal = this.byKey.get(keyOf(sequence));
    return proposal?.sequence === sequence ? proposal : undefined;
  }

  /** The proposals that were sent and satisfy `matches`. */
  sent(matches: (proposal: PendingProposal<Outcome>, route: ProposalRoute) => boolean): PendingProposal<Outcome>[] {
    const sent: PendingProposal<Outcome>[] = [];
    for (const proposal of this.byKey.values()) {
      if (proposal.route !== null && matches(proposal, proposal.route)) sent.push(proposal);
    }
    return sent;
  }

  /** Sets the time at which the proposal fails as OUTCOME_UNKNOWN if it is still undecided. */
  unknownAfter(proposal: PendingProposal<Outcome>, unknownAfterMs: number): void {
    proposal.unknownAfterMs = unknownAfterMs;
    this.deadlineBoundMs = Math.min(this.deadlineBoundMs, unknownAfterMs);
  }

  /** Gives a retry a new sequence number, so that a late response to the first attempt is not applied to the second. */
  rename(proposal: PendingProposal<Outcome>, sequence: number, envelope: Uint8Array): void {
    this.byKey.delete(keyOf(proposal.sequence));
    this.releaseForwardedBytes(proposal);
    proposal.sequence = sequence;
    proposal.envelope = envelope;
    this.byKey.set(keyOf(sequence), proposal);
  }

  /** A local proposal was applied. If it is no longer pending, its caller has already received OUTCOME_UNKNOWN. */
  resolve(sequence: number, outcome: Outcome): void {
    const proposal = this.find(sequence);
    if (proposal === undefined) return;
    this.settle(proposal);
    proposal.resolve(outcome);
  }

  reject(proposal: PendingProposal<Outcome>, error: ReplicaError): void {
    if (proposal.settled) return;
    this.settle(proposal);
    proposal.reject(error);
  }

  /** Fails the sent proposals that satisfy `isLost` as OUTCOME_UNKNOWN. */
  failLost(isLost: (proposal: PendingProposal<Outcome>) => boolean, reason: string): void {
    for (const proposal of this.sent(isLost)) this.reject(proposal, outcomeUnknown(reason));
  }

  /** Fails every proposal: as OUTCOME_UNKNOWN if it may be in a log, otherwise with `unsent`. */
  failAll(unsent: ReplicaError, reason: string): void {
    for (const proposal of this.byKey.values()) {
      this.reject(proposal, proposal.route === null ? unsent : outcomeUnknown(reason));
    }
  }

  expire(nowMs: number): void {
    if (nowMs < this.deadlineBoundMs) return;
    this.deadlineBoundMs = Infinity;
    for (const proposal of this.byKey.values()) {
      const deadlineMs = Math.min(proposal.startedAtMs + this.timeoutMs, proposal.unknownAfterMs);
      if (deadlineMs > nowMs) this.deadlineBoundMs = Math.min(this.deadlineBoundMs, deadlineMs);
      else if (proposal.route === null) this.reject(proposal, noLeader());
      else if (proposal.unknownAfterMs <= nowMs) this.reject(proposal, outcomeUnknown('the leader changed'));
      else this.reject(proposal, outcomeUnknown(`no outcome within ${this.timeoutMs} ms`));
    }
  }

  private settle(proposal: PendingProposal<Outcome>): void {
    proposal.settled = true;
    this.byKey.delete(keyOf(proposal.sequence));
    this.count -= proposal.count;
    this.allBytes -= proposal.envelope.byteLength;
    this.releaseForwardedBytes(proposal);
  }

  /** Stops counting the proposal in `forwardedBytes`: it is settled, or known to be in no log. */
  private releaseForwardedBytes(proposal: PendingProposal<Outcome>): void {
    if (!proposal.isForwarded) return;
    proposal.isForwarded = false;
    this.sentBytes -= proposal.envelope.byteLength;
  }
}

function keyOf(sequence: number): number {
  return (sequence % TWO_POW_32) | 0;
}

export function noLeader(): ReplicaError {
  return new ReplicaError('NO_LEADER', 'safe', 'no leader is known; request not executed');
}

/** @param limit the value and name of the limit that was reached, such as "16 pending membership changes" */
export function overloaded(limit: string): ReplicaError {
  return new ReplicaError('OVERLOADED', 'safe', `reached the limit of ${limit}; request not executed, retry later`);
}

export function outcomeUnknown(reason: string): ReplicaError {
  return new ReplicaError('OUTCOME_UNKNOWN', 'onlyIfIdempotent', `the outcome is unknown: ${reason}`);
}

export function shuttingDown(): ReplicaError {
  return new ReplicaError('SHUTTING_DOWN', 'safe', 'this node is stopping; request not executed');
}
