import { describe, expect, it } from 'vitest';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  ELECTION_TIMEOUT_MS,
  hardState,
  N1,
  N2,
  N3,
  FAST_ELECTION_RETRY_MS,
  preVoteResponse,
  voteRequest,
} from '../test-support/raft-builders.js';

function follower(): LoneNode {
  const node = new LoneNode({ hardState: hardState(1) });
  node.receive(N2, appendRequest({ term: 1 }));
  node.takeSent();
  node.outcomes.length = 0;
  return node;
}

describe('closed connection to the leader', () => {
  it('makes a follower forget it and ask for pre-votes at once', () => {
    const node = follower();
    node.step({ type: 'peerDown', peer: N2 });
    expect(node.outcomes).toEqual([{ type: 'roleChanged', role: 'follower', term: 1, leaderId: null }]);
    expect(node.nextDeadlineMs).toBe(node.nowMs);
    node.timeout();
    expect(node.status).toMatchObject({ role: 'preCandidate', currentTerm: 1 });
  });

  it('changes nothing when it was another peer', () => {
    const node = follower();
    const deadlineMs = node.nextDeadlineMs;
    expect(node.step({ type: 'peerDown', peer: N3 })).toEqual([]);
    expect(node.nextDeadlineMs).toBe(deadlineMs);
  });

  it('is forgotten when the leader is heard again', () => {
    const node = follower();
    node.step({ type: 'peerDown', peer: N2 });
    node.timeout();
    node.receive(N3, preVoteResponse(1, 2, false));
    node.receive(N2, appendRequest({ term: 1 }));
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 1, leaderId: N2 });
    expect(node.nextDeadlineMs).toBeGreaterThanOrEqual(node.nowMs + ELECTION_TIMEOUT_MS);
  });

  it('makes it ask again soon when it is refused, more and more rarely, and finally at the usual pace', () => {
    const node = follower();
    node.step({ type: 'peerDown', peer: N2 });
    const pausesMs: number[] = [];
    for (let attempt = 0; attempt < 6; attempt += 1) {
      node.timeout();
      pausesMs.push(node.nextDeadlineMs - node.nowMs);
    }
    for (const [attempt, pauseMs] of pausesMs.slice(0, 4).entries()) {
      expect(pauseMs).toBeGreaterThanOrEqual(FAST_ELECTION_RETRY_MS * 2 ** attempt);
      expect(pauseMs).toBeLessThanOrEqual(2 * FAST_ELECTION_RETRY_MS * 2 ** attempt);
    }
    for (const pauseMs of pausesMs.slice(4)) expect(pauseMs).toBeGreaterThanOrEqual(ELECTION_TIMEOUT_MS);
  });
});

describe('a connection that opens while nobody is known to lead', () => {
  it('makes a node that has just started ask for pre-votes at once', () => {
    const node = new LoneNode();
    expect(node.nextDeadlineMs).toBeGreaterThanOrEqual(ELECTION_TIMEOUT_MS);
    node.step({ type: 'peerUp', peer: N2 });
    expect(node.nextDeadlineMs).toBe(node.nowMs);
    node.timeout();
    expect(node.status).toMatchObject({ role: 'preCandidate', currentTerm: 0 });
  });

  it('leaves alone who follows a leader, and who waits for votes', () => {
    const following = follower();
    const dueMs = following.nextDeadlineMs;
    expect(following.step({ type: 'peerUp', peer: N3 })).toEqual([]);
    expect(following.nextDeadlineMs).toBe(dueMs);

    const candidate = new LoneNode();
    candidate.timeout();
    candidate.receive(N2, preVoteResponse(0, 1, true));
    expect(candidate.status.role).toBe('candidate');
    const candidateDueMs = candidate.nextDeadlineMs;
    expect(candidate.step({ type: 'peerUp', peer: N3 })).toEqual([]);
    expect(candidate.nextDeadlineMs).toBe(candidateDueMs);
  });

  it('leaves alone who has just voted: the new leader will soon be heard', () => {
    const voter = new LoneNode();
    voter.receive(N2, voteRequest({ term: 1 }));
    voter.step({ type: 'peerUp', peer: N3 });
    expect(voter.nextDeadlineMs).toBeGreaterThan(voter.nowMs + FAST_ELECTION_RETRY_MS);
    expect(voter.nextDeadlineMs).toBeLessThan(voter.nowMs + ELECTION_TIMEOUT_MS);
  });
});

describe('connections of a leader', () => {
  it('make it ask a peer that is back where to go on, without waiting for a heartbeat and without resending', () => {
    const node = new LoneNode();
    node.becomeLeader();
    node.receive(N2, appendAccepted(1, 1));
    node.propose(new Uint8Array(1));
    node.step({ type: 'peerDown', peer: N2 });
    node.propose(new Uint8Array(1));
    node.takeSent();
    node.step({ type: 'peerUp', peer: N2 });
    expect(node.takeSentTo(N2)).toMatchObject([{ type: 'appendRequest', prevLogIndex: 2, entries: [] }]);
    expect(node.status.progress[0]).toMatchObject({ peer: N2, state: 'probe', inFlightAppends: 0 });
  });

  it('mean nothing when they are of a stranger, or of the node itself', () => {
    const node = new LoneNode({ voters: [N1, N2] });
    node.becomeLeader();
    expect(node.step({ type: 'peerDown', peer: N3 })).toEqual([]);
    expect(node.step({ type: 'peerUp', peer: N3 })).toEqual([]);
    expect(node.step({ type: 'peerDown', peer: N1 })).toEqual([]);
    expect(node.status.role).toBe('leader');
  });
});
