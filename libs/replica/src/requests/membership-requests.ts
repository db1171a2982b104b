import {
  MAX_LEARNERS,
  MAX_VOTERS,
  proposalId,
  type LogIndex,
  type Membership,
  type MembershipChange,
  type MembershipRefusal,
  type ProposalId,
  type Term,
} from '@latchkey/raft';
import type { DriverCalls } from '../driver-calls.js';
import type { LeaderView } from '../leader-view.js';
import { MAX_MEMBERSHIP_REQUESTS } from '../limits.js';
import { outcomeUnknown, overloaded } from '../proposals/pending-proposals.js';
import { ReplicaError, type RetryClass } from '../replica-error.js';
import { notLeader } from './transfer-requests.js';

export type MembershipRequestsOptions = {
  readonly calls: DriverCalls;
  readonly timeoutMs: number;
};

type Waiting = {
  readonly deadlineMs: number;
  /** The log position of the change's first entry; null until the core has appended it. */
  appended: { readonly index: LogIndex; readonly term: Term } | null;
  readonly resolve: (membership: Membership) => void;
  readonly reject: (error: ReplicaError) => void;
};

type Refusal = { readonly text: string; readonly retry: RetryClass };

const REFUSALS: Readonly<Record<Exclude<MembershipRefusal, 'notLeader'>, Refusal>> = {
  changePending: { text: 'another change is in progress, or the leader was just elected', retry: 'safe' },
  transferring: { text: 'a leadership transfer is in progress', retry: 'safe' },
  notCaughtUp: { text: 'the learner is not replicating, or has not caught up', retry: 'safe' },
  alreadyMember: { text: 'there is nothing to change', retry: 'never' },
  notMember: { text: 'the node is not a member of the cluster', retry: 'never' },
  notLearner: { text: 'only a learner can be promoted; add the node as a learner first', retry: 'never' },
  notVoter: { text: 'the node is not a voter', retry: 'never' },
  tooManyMembers: { text: `a cluster has at most ${MAX_VOTERS} voters and ${MAX_LEARNERS} learners`, retry: 'never' },
  noVoterLeft: { text: 'no voter would remain', retry: 'never' },
};

/** Tracks each `changeMembership` call until the change is committed and the membership is no longer joint. */
export class MembershipRequests {
  private readonly waiting = new Map<ProposalId, Waiting>();
  private lastId = 0;
  private leadership: LeaderView | null = null;
  private isAnyLost = false;

  constructor(private readonly options: MembershipRequestsOptions) {}

  /** @throws ReplicaError (as a rejection) NOT_LEADER, MEMBERSHIP_REFUSED, OVERLOADED, OUTCOME_UNKNOWN */
  request(change: MembershipChange, view: LeaderView | null, nowMs: number): Promise<Membership> {
    if (view?.role !== 'leader') return Promise.reject(notLeader());
    if (this.waiting.size >= MAX_MEMBERSHIP_REQUESTS)
      return Promise.reject(overloaded(`${MAX_MEMBERSHIP_REQUESTS} pending membership changes`));
    this.lastId += 1;
    const id = proposalId(this.lastId);
    return new Promise((resolve, reject) => {
      const deadlineMs = nowMs + this.options.timeoutMs;
      this.waiting.set(id, { deadlineMs, appended: null, resolve, reject });
      this.options.calls.give({ type: 'changeMembership', proposalId: id, change });
    });
  }

  appended(id: ProposalId, index: LogIndex, term: Term): void {
    const request = this.waiting.get(id);
    if (request !== undefined) request.appended = { index, term };
  }

  refused(id: ProposalId, reason: MembershipRefusal): void {
    if (reason === 'notLeader') this.fail(id, notLeader());
    else this.fail(id, membershipRefused(reason));
  }

  /**
   * Completes the requests whose first entry is at or before this committed, non-joint membership. Changes run one at a
   * time, so this membership is their result, unless a later leader has overwritten that entry. If the term has
   * changed, the outcome is therefore unknown. The core reports a new term before the commits of the same step.
   */
  committed(index: LogIndex, membership: Membership): void {
    if (membership.votersOutgoing.length > 0) return;
    for (const [id, request] of this.waiting) {
      if (request.appended === null || request.appended.index > index) continue;
      if (this.leadership !== null && this.leadership.term > request.appended.term) {
        this.fail(id, outcomeUnknown('leadership was lost'));
        continue;
      }
      this.waiting.delete(id);
      request.resolve(membership);
    }
  }

  /**
   * Records the change of leader. Pending requests fail only in `expire`, at the end of the turn: a leader that removes
   * itself steps down in the same step that commits the change, and that request must still succeed.
   */
  leaderChanged(view: LeaderView): void {
    this.leadership = view;
    this.isAnyLost = this.waiting.size > 0;
  }

  nextDeadlineMs(): number {
    let deadlineMs = Infinity;
    for (const request of this.waiting.values()) deadlineMs = Math.min(deadlineMs, request.deadlineMs);
    return deadlineMs;
  }

  expire(nowMs: number): void {
    if (this.isAnyLost) this.failLost();
    for (const [id, { deadlineMs }] of this.waiting) {
      if (nowMs >= deadlineMs) this.fail(id, outcomeUnknown(`not committed within ${this.options.timeoutMs} ms`));
    }
  }

  /** Fails every request: as OUTCOME_UNKNOWN if the core has appended its change, otherwise with `unsent`. */
  failAll(unsent: ReplicaError, reason: string): void {
    for (const [id, { appended }] of this.waiting) {
      this.fail(id, appended === null ? unsent : outcomeUnknown(reason));
    }
  }

  private failLost(): void {
    this.isAnyLost = false;
    const { leadership } = this;
    for (const [id, { appended }] of this.waiting) {
      // The core has not seen this request yet, and will respond when it does.
      if (appended === null) continue;
      const isLeading = leadership?.role === 'leader' && leadership.term === appended.term;
      if (!isLeading) this.fail(id, outcomeUnknown('leadership was lost'));
    }
  }

  private fail(id: ProposalId, error: ReplicaError): void {
    const request = this.waiting.get(id);
    if (request === undefined) return;
    this.waiting.delete(id);
    request.reject(error);
  }
}

function membershipRefused(reason: keyof typeof REFUSALS): ReplicaError {
  const { text, retry } = REFUSALS[reason];
  return new ReplicaError('MEMBERSHIP_REFUSED', retry, `membership change refused: ${text}`, reason);
}
