import { describe, expect, it } from 'vitest';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  ELECTION_TIMEOUT_MS as T,
  hardState,
  HEARTBEAT_INTERVAL_MS,
  N2,
  N3,
  preVoteRequest,
} from '../test-support/raft-builders.js';

/** Ticks at every deadline on the way, as a process that is not paused does. */
function wait(node: LoneNode, ms: number) {
  const endMs = node.nowMs + ms;
  while (node.nextDeadlineMs <= endMs) node.timeout();
  node.nowMs = endMs;
}

/** A follower of N2 whose heartbeats came after these silences. */
function followerAfter(...silences: number[]) {
  const node = new LoneNode({ hardState: hardState(1) });
  for (const silenceMs of [0, ...silences]) {
    wait(node, silenceMs);
    node.receive(N2, appendRequest({ term: 1 }));
  }
  return node;
}

function grantsPreVote(node: LoneNode, candidate = N3, term: number = node.status.currentTerm + 1) {
  node.takeSent();
  node.receive(candidate, preVoteRequest({ term }));
  return node.takeSentTo(candidate).some((message) => message.type === 'preVoteResponse' && message.voteGranted);
}

/** For how many election timeouts from now the follower refuses to help replace its leader. */
function loyalty(node: LoneNode) {
  const startMs = node.nowMs;
  while (!grantsPreVote(node)) wait(node, T / 10);
  return (node.nowMs - startMs) / T;
}

describe("a follower's patience", () => {
  it.each([
    [1, [HEARTBEAT_INTERVAL_MS, T / 3, T / 3]],
    [2, [0.9 * T]],
    [2, [10 * T]],
    [5, Array.from({ length: 20 }, () => 2 * T)],
  ])('is %i election timeouts after silences of %j ms', (timeouts, silences) => {
    expect(loyalty(followerAfter(...silences))).toBe(timeouts);
  });

  it('does not grow with a pause of its own process', () => {
    const node = followerAfter();
    node.nowMs += 10 * T;
    node.receive(N2, appendRequest({ term: 1 }));
    expect(loyalty(node)).toBe(1);
  });

  it('does not grow with the time without a connection', () => {
    const node = followerAfter();
    node.step({ type: 'peerDown', peer: N2 });
    wait(node, 10 * T);
    node.receive(N2, appendRequest({ term: 1 }));
    expect(loyalty(node)).toBe(1);
  });

  it('does not grow with the wait for the leader of a new term', () => {
    const node = followerAfter();
    wait(node, 3 * T);
    node.receive(N2, appendRequest({ term: 2 }));
    expect(loyalty(node)).toBe(1);
  });

  it('ends when the leader campaigns again, but not with a late request from its last campaign', () => {
    const node = followerAfter(0.9 * T);
    expect([grantsPreVote(node, N2, 1), grantsPreVote(node)]).toEqual([false, false]);
    expect(grantsPreVote(node, N2)).toBe(true);
  });
});

describe('a follower that times out in the middle of a large message', () => {
  it('follows its leader again when more of it arrives, and nobody else', () => {
    const node = followerAfter();
    wait(node, 2 * T);
    node.step({ type: 'peerTransferring', peer: N3 });
    expect(node.status).toMatchObject({ role: 'preCandidate', leaderId: null });
    node.step({ type: 'peerTransferring', peer: N2 });
    expect(node.status).toMatchObject({ role: 'follower', leaderId: N2 });
    expect(grantsPreVote(node)).toBe(false);
  });

  it('stays in the term that it has begun', () => {
    const node = followerAfter();
    node.becomeLeader();
    node.step({ type: 'peerTransferring', peer: N2 });
    expect(node.status.role).toBe('leader');
  });
});

describe("a leader's patience", () => {
  /** N3 was silent for a while, and then all are. Returns after how many election timeouts the leader steps down. */
  function timeoutsToStepDown(disturb: (node: LoneNode) => unknown) {
    const node = new LoneNode();
    node.becomeLeader();
    node.receive(N3, appendAccepted(1, 1));
    disturb(node);
    for (let beat = 0; beat < 12; beat += 1) {
      wait(node, HEARTBEAT_INTERVAL_MS);
      node.receive(N2, appendAccepted(1, 1));
    }
    node.receive(N3, appendAccepted(1, 1));
    const startMs = node.nowMs;
    while (node.status.role === 'leader') node.timeout();
    return (node.nowMs - startMs) / T;
  }

  it('grows with a late response', () => {
    expect(timeoutsToStepDown(() => undefined)).toBe(2);
  });

  it('does not grow with the restart of a follower', () => {
    expect(timeoutsToStepDown((node) => node.step({ type: 'peerDown', peer: N3 }))).toBe(1);
  });
});
