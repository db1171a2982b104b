import type { LogIndex, Membership, NodeId } from '@latchkey/raft';
import { ADMISSION_CALLERS_MS, ADMISSION_GRACE_HEARTBEATS, ADMISSION_LONE_GRACE_MS } from '../limits.js';
import type { StoreVerdict } from '../ports/identity-messages.js';
import { hasMajority, hasVote, votersOf } from '../quorum-of.js';
import type { StoreStanding } from './store-standing.js';

export type AdmissionAnswer = {
  readonly verdict: StoreVerdict;
  readonly hasFounded: boolean;
  readonly membership: Membership;
  readonly membershipIndex: LogIndex;
};

export type AdmissionDecision =
  | { readonly type: 'wait' }
  | { readonly type: 'admitted' }
  /** Peers report that this store has lost data on which the cluster may rely. */
  | { readonly type: 'lost'; readonly reason: 'replaced' | 'behind' }
  | { readonly type: 'removed' };

export type AdmissionOptions = {
  readonly nodeId: NodeId;
  readonly standing: StoreStanding;
  readonly heartbeatIntervalMs: number;
};

/**
 * Decides whether a node may participate with the store that it found at startup. Until then it grants no vote and
 * acknowledges no entry, because a wiped or restored store has forgotten votes and entries that others may rely on.
 * Raft has no such step: it assumes that stable storage is never lost (FAILURE-MODES 32,
 * docs/internals/decisions/0012-identity-and-rejoin.md).
 *
 * - A node that has participated before needs a majority of the voters, itself included, to welcome its store.
 * - The cluster's first start needs every initial member. With fewer, a wiped node could not be told from a new one.
 * - A sole voter also asks the other nodes in its settings. On its first start it waits for all of them, later only
 *   briefly. If its settings name none, its first start waits briefly for nodes that dial it, and asks those.
 * - A joining node waits until a majority confirms that it is not a voter, since it may be a voter that was wiped.
 */
export class Admission {
  private readonly answers = new Map<NodeId, AdmissionAnswer>();
  /** This node's verdicts on its peers' stores. */
  private readonly verdicts = new Map<NodeId, StoreVerdict>();
  private admissibleSinceMs = Infinity;
  private askedOthersSinceMs = Infinity;
  /** Null before the wait for callers, and Infinity after it. */
  private callersDeadlineMs: number | null = null;

  private readonly graceMs: number;

  constructor(private readonly options: AdmissionOptions) {
    this.graceMs = ADMISSION_GRACE_HEARTBEATS * options.heartbeatIntervalMs;
  }

  /** Records this node's verdict on the store of `peer`. */
  judged(peer: NodeId, verdict: StoreVerdict): void {
    this.verdicts.set(peer, verdict);
  }

  answered(peer: NodeId, answer: AdmissionAnswer): void {
    this.answers.set(peer, answer);
  }

  decide(nowMs: number): AdmissionDecision {
    const { kind, membershipIndex: ownIndex, askedFirst } = this.options.standing;
    if (kind === 'alone') return { type: 'admitted' };
    for (const [peer, answer] of this.answers) {
      if (!this.isTrusted(peer, answer)) continue;
      const { verdict, membershipIndex } = answer;
      // If this node is the sole voter, it ignores `behind` from a peer that knows no later membership. That peer was
      // removed and may remember a longer log. Believing it would stop this node for good, because no other node could
      // become leader and let it rejoin.
      const isFromEarlierMembership = askedFirst.length > 0 && membershipIndex <= ownIndex;
      if (verdict === 'behind' && !isFromEarlierMembership) return { type: 'lost', reason: verdict };
      // `replaced` counts only from a peer with a later membership (or the same, if this store is new). A peer with an
      // older one may only have missed that this node rejoined with an empty store, and still remember the previous
      // store. No real loss is overlooked: peers accept a new store only from a non-voter, so a peer that has seen a
      // newer store than this one also knows the later membership that demoted this node.
      const isFromLaterMembership = kind === 'returning' ? membershipIndex > ownIndex : membershipIndex >= ownIndex;
      if (verdict === 'replaced' && isFromLaterMembership) return { type: 'lost', reason: verdict };
      if (verdict === 'noVote' && kind === 'founding') return { type: 'lost', reason: 'replaced' };
    }
    if (this.isRemoved()) return { type: 'removed' };
    if (this.isUnknownToMajority()) return { type: 'lost', reason: 'replaced' };
    return this.isAdmitted(nowMs) ? { type: 'admitted' } : { type: 'wait' };
  }

  /** The index of the latest membership known to this node or to a trusted peer. */
  get knownIndex(): LogIndex {
    let known = this.options.standing.membershipIndex;
    for (const [peer, answer] of this.answers) {
      if (answer.membershipIndex > known && this.isTrusted(peer, answer)) known = answer.membershipIndex;
    }
    return known;
  }

  /** When `decide` may change its result without another response; Infinity if it cannot. */
  nextDeadlineMs(): number {
    return Math.min(
      this.admissibleSinceMs + this.graceMs,
      this.askedOthersSinceMs + ADMISSION_LONE_GRACE_MS,
      this.callersDeadlineMs ?? Infinity,
    );
  }

  private isAdmitted(nowMs: number): boolean {
    const { nodeId, standing } = this.options;
    if (this.awaitsCallers(nowMs)) return false;
    const membership = this.latestMembership();
    // A joining node that is listed as a voter must have been wiped. It is not admitted, and waits for a verdict that
    // reports the loss.
    if (membership === null || (this.isJoining && hasVote(membership, nodeId))) return false;
    const isWelcomedBy = (voter: NodeId): boolean => voter === nodeId || this.welcomeOf(voter) !== null;
    if (votersOf(membership).every(isWelcomedBy)) return this.haveConfiguredPeersResponded(nowMs);
    this.askedOthersSinceMs = Infinity;
    // The first start needs every initial member, unless a peer that has already bootstrapped the cluster welcomes this
    // store. That peer has recorded this same store, still unused, so this node only crashed during the first start,
    // and a majority is enough.
    const isFounded = standing.kind !== 'founding' || this.hasFoundedWelcome();
    if (!isFounded || !hasMajority(membership, isWelcomedBy)) {
      this.admissibleSinceMs = Infinity;
      return false;
    }
    this.admissibleSinceMs = Math.min(this.admissibleSinceMs, nowMs);
    return nowMs >= this.admissibleSinceMs + this.graceMs;
  }

  private awaitsCallers(nowMs: number): boolean {
    const { kind, needsCallers } = this.options.standing;
    if (kind !== 'founding' || !needsCallers) return false;
    this.callersDeadlineMs ??= nowMs + ADMISSION_CALLERS_MS;
    if (nowMs >= this.callersDeadlineMs) this.callersDeadlineMs = Infinity;
    return this.callersDeadlineMs !== Infinity || [...this.verdicts.keys()].some((peer) => !this.answers.has(peer));
  }

  private haveConfiguredPeersResponded(nowMs: number): boolean {
    const { standing } = this.options;
    if (standing.askedFirst.every((peer) => this.answers.has(peer))) return true;
    if (standing.kind === 'founding') return false;
    this.askedOthersSinceMs = Math.min(this.askedOthersSinceMs, nowMs);
    return nowMs >= this.askedOthersSinceMs + ADMISSION_LONE_GRACE_MS;
  }

  /**
   * Whether a majority reports that this node was removed. One peer is not enough: it may itself have been removed
   * later without hearing of it, and not know that this node was added again.
   */
  private isRemoved(): boolean {
    const { membershipIndex: ownIndex } = this.options.standing;
    const membership = this.latestMembership();
    if (membership === null) return false;
    return hasMajority(membership, (voter) => {
      const answer = this.answers.get(voter);
      if (answer?.verdict !== 'notMember' || answer.membershipIndex <= ownIndex) return false;
      return this.isTrusted(voter, answer);
    });
  }

  /**
   * Whether a majority has no record of this new store, so that it can never be welcomed. One `unknown` verdict means
   * nothing, because a node that joined later may never have met an initial member that starts only now.
   */
  private isUnknownToMajority(): boolean {
    const membership = this.latestMembership();
    if (membership === null) return false;
    return hasMajority(membership, (voter) => {
      const answer = this.answers.get(voter);
      return answer?.verdict === 'unknown' && this.isTrusted(voter, answer);
    });
  }

  /**
   * The latest membership known to this node or a trusted peer, since the voters in the local log may have left long
   * ago. Null if neither names any voter.
   */
  private latestMembership(): Membership | null {
    const { standing } = this.options;
    let latest: Pick<AdmissionAnswer, 'membership' | 'membershipIndex'> | null =
      votersOf(standing.membership).length === 0 ? null : standing;
    for (const [peer, answer] of this.answers) {
      if (votersOf(answer.membership).length === 0 || !this.isTrusted(peer, answer)) continue;
      if (latest === null || answer.membershipIndex > latest.membershipIndex) latest = answer;
    }
    return latest?.membership ?? null;
  }

  private get isJoining(): boolean {
    return this.options.standing.kind === 'joining';
  }

  private hasFoundedWelcome(): boolean {
    return votersOf(this.options.standing.membership).some((voter) => this.welcomeOf(voter)?.hasFounded === true);
  }

  private welcomeOf(voter: NodeId): AdmissionAnswer | null {
    const answer = this.answers.get(voter);
    if (answer === undefined || !this.isTrusted(voter, answer)) return null;
    const isWelcome = answer.verdict === 'welcome' || (answer.verdict === 'noVote' && this.isJoining);
    return isWelcome ? answer : null;
  }

  /**
   * Whether a peer's verdict counts. It does not if this node rejects the peer's own store, which may have lost even
   * more. The exception is a peer with a later membership: it may have replaced its store properly while this node was
   * down.
   */
  private isTrusted(peer: NodeId, { membershipIndex }: AdmissionAnswer): boolean {
    const verdict = this.verdicts.get(peer);
    if (verdict === 'replaced' || verdict === 'unknown') return membershipIndex > this.options.standing.membershipIndex;
    return verdict === 'welcome';
  }
}
