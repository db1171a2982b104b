import { logIndex, proposalId, readId, term, type NodeId } from '../ids.js';
import type { Input } from '../inputs.js';
import type { RaftMessage } from '../messages.js';
import type { RandomSource } from '../random-source.js';
import type { QuorumWitness } from './quorum-witness.js';
import * as build from './raft-builders.js';

/** For each type of a union, how often it comes and how to make it. A new type does not compile until it is listed. */
type Makers<Union extends { type: string }> = {
  readonly [Type in Union['type']]: readonly [weight: number, make: () => Union | null];
};

const PEERS = build.FIVE_NODES.slice(1);

/**
 * Makes inputs of every type for one node, in any order. Its peers may be late, repeat themselves or change their minds,
 * but they invent nothing: a term has one leader, and a response echoes a round that the node has sent to that peer.
 */
export class RandomInputs {
  #lastId = 0;

  constructor(
    private readonly node: QuorumWitness,
    private readonly random: RandomSource,
  ) {}

  next(): Input {
    for (;;) {
      const input = this.#draw(this.#inputs());
      if (input !== null) return input;
    }
  }

  #inputs(): Makers<Input> {
    const { node } = this;
    const { lastApplied, membership } = node.status;
    const peer = this.#pick(PEERS);
    const id = (this.#lastId += 1);
    const change = this.#pick([
      { type: 'addLearner', node: peer, address: null },
      { type: this.#pick(['promote', 'demote', 'remove'] as const), node: this.#pick(build.FIVE_NODES) },
      { type: 'setVoters', voters: [...membership.voters, ...membership.learners].filter(() => this.#chance(0.7)) },
    ] as const);
    return {
      message: [60, () => this.#message(peer)],
      tick: [8, () => ({ type: 'tick' })],
      persisted: [15, () => this.#persisted()],
      propose: [4, () => ({ type: 'propose', proposals: [{ proposalId: proposalId(id), data: new Uint8Array(1) }] })],
      read: [5, () => ({ type: 'read', readId: readId(id), mayOverlap: this.#chance(0.5) })],
      claimConfirmed: [3, () => this.#claimConfirmed()],
      applied: [2, () => ({ type: 'applied', index: node.applied.at(-1)?.index ?? lastApplied })],
      checkpointed: [1, () => ({ type: 'checkpointed', index: lastApplied })],
      trimLog: [1, () => ({ type: 'trimLog' })],
      storeChecked: [1, () => ({ type: 'storeChecked', durationMs: this.#between(0, 100) })],
      commitNoticesWanted: [1, () => ({ type: 'commitNoticesWanted', wanted: this.#chance(0.5) })],
      peerDown: [1, () => ({ type: 'peerDown', peer })],
      peerUp: [1, () => ({ type: 'peerUp', peer })],
      peerTransferring: [2, () => ({ type: 'peerTransferring', peer, isOutgoing: this.#chance(0.5) })],
      peerStoreReplaced: [1, () => ({ type: 'peerStoreReplaced', peer })],
      snapshotReceived: [0.3, () => this.#snapshotReceived()],
      snapshotTransferBegun: [1, () => ({ type: 'snapshotTransferBegun', peer, snapshot: this.#position() })],
      snapshotTransferEnded: [1, () => ({ type: 'snapshotTransferEnded', peer, delivered: this.#chance(0.5) })],
      changeMembership: [3, () => ({ type: 'changeMembership', proposalId: proposalId(id), change })],
      transferLeadership: [0.3, () => ({ type: 'transferLeadership', to: this.#chance(0.5) ? peer : null })],
    };
  }

  #message(peer: NodeId): Input | null {
    const { lastLogIndex, commitIndex } = this.node.status;
    const at = this.#term();
    const leader = this.#leaderOf(at);
    const id = readId(this.#between(Math.max(1, this.#lastId - 30), this.#lastId));
    const last = { term: at, lastLogIndex: lastLogIndex + 1, lastLogTerm: this.#between(0, at) };
    const index = this.#chance(0.6) ? lastLogIndex : this.#between(0, lastLogIndex);
    const confirmRound = this.#roundSent(peer, at);
    const rejected = { prevLogIndex: index, lastLogIndex: this.#between(0, index), confirmRound };
    const message = this.#draw<RaftMessage>({
      appendAccepted: [20, () => build.appendAccepted(at, index, confirmRound)],
      appendRejected: [2, () => build.appendRejected(at, rejected)],
      preVoteResponse: [6, () => build.preVoteResponse(at, at + this.#between(0, 1), this.#chance(0.8))],
      voteResponse: [6, () => build.voteResponse(at, this.#chance(0.6))],
      preVoteRequest: [1, () => build.preVoteRequest({ ...last, term: at + 1 })],
      voteRequest: [1, () => build.voteRequest(last, this.#chance(0.5))],
      appendRequest: [1, () => leader && this.#fromLeader('appendRequest', at)],
      commitNotice: [1, () => leader && this.#fromLeader('commitNotice', at)],
      timeoutNow: [1, () => ({ type: 'timeoutNow', term: term(at) })],
      removedNotice: [0.02, () => ({ type: 'removedNotice', term: term(at), membershipIndex: logIndex(index) })],
      readIndexRequest: [2, () => ({ type: 'readIndexRequest', term: term(at), readId: readId(this.#lastId) })],
      readIndexResponse: [2, () => ({ type: 'readIndexResponse', term: term(at), readId: id, readIndex: commitIndex })],
      readIndexRefused: [1, () => ({ type: 'readIndexRefused', term: term(at), readId: id })],
    });
    return message && { type: 'message', from: ('leaderCommit' in message && leader) || peer, message };
  }

  /** It never contradicts a committed entry. */
  #fromLeader(type: 'appendRequest' | 'commitNotice', at: number): RaftMessage {
    const { commitIndex, lastLogIndex } = this.node.status;
    const prevLogIndex = logIndex(this.#between(commitIndex, lastLogIndex + 1));
    const prevLogTerm = term(this.#chance(0.8) ? (this.node.termAt(prevLogIndex) ?? at) : at);
    const leaderCommit = logIndex(this.#between(0, prevLogIndex + 2));
    const common = { term: term(at), prevLogIndex, prevLogTerm, leaderCommit };
    if (type === 'commitNotice') return { type, ...common };
    const length = this.#between(0, 3);
    const entries = Array.from({ length }, (_, offset) => build.commandEntry(prevLogIndex + 1 + offset, at));
    return { type, ...common, confirmRound: this.#between(0, 50), entries };
  }

  #snapshotReceived(): Input | null {
    const { commitIndex, membership } = this.node.status;
    const at = Math.max(this.#term(), this.node.termAt(commitIndex) ?? 0);
    const from = this.#leaderOf(at);
    const snapshot = build.snapshotAt(commitIndex + this.#between(0, 3), at, membership);
    return from && { type: 'snapshotReceived', from, term: term(at), snapshot };
  }

  #persisted(): Input | null {
    const { pendingWrites } = this.node;
    const write = pendingWrites[this.#between(0, pendingWrites.length)];
    return write === undefined ? null : { type: 'persisted', persistId: write.persistId };
  }

  #claimConfirmed(): Input | null {
    const claims = this.node.outcomes.filter((effect) => effect.type === 'confirmClaim').slice(-3);
    return claims.length === 0 ? null : { ...this.#pick(claims), type: 'claimConfirmed' };
  }

  #position(): ReturnType<typeof build.position> {
    const { snapshotIndex } = this.node.status;
    return build.position(snapshotIndex, this.node.termAt(snapshotIndex) ?? 0);
  }

  #roundSent(peer: NodeId, at: number): number {
    const rounds = this.node.sent
      .slice(-40)
      .flatMap(({ to, message }) =>
        to === peer && message.type === 'appendRequest' && message.term === at ? message.confirmRound : [],
      );
    if (at < this.node.status.currentTerm) return this.#between(0, 1_000);
    return rounds.length === 0 ? 0 : this.#pick(rounds.slice(-4));
  }

  #term(): number {
    const { currentTerm } = this.node.status;
    return Math.max(1, currentTerm + (this.#chance(0.15) ? -1 : Number(this.#chance(0.01))));
  }

  #leaderOf(at: number): NodeId | null {
    return this.node.ledTerms.has(at) ? null : (PEERS[at % PEERS.length] ?? null);
  }

  #draw<Union extends { type: string }>(makers: Makers<Union>): Union | null {
    const all: readonly (readonly [number, () => Union | null])[] = Object.values(makers);
    let rest = this.random() * all.reduce((sum, [weight]) => sum + weight, 0);
    return all.find(([weight]) => (rest -= weight) < 0)?.[1]() ?? null;
  }

  #chance(share: number): boolean {
    return this.random() < share;
  }

  #between(least: number, most: number): number {
    return least + Math.floor(this.random() * (most - least + 1));
  }

  #pick<Item>(items: readonly Item[]): Item {
    // The index is within the list.
    return items[this.#between(0, items.length - 1)] as Item;
  }
}
