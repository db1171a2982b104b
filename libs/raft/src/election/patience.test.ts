import { describe, expect, it } from 'vitest';
import type { NodeId } from '../ids.js';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  ELECTION_TIMEOUT_MS as T,
  hardState,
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

function hear(node: LoneNode, peer: NodeId, silences: readonly number[]) {
  for (const silenceMs of silences) {
    wait(node, silenceMs);
    node.step({ type: 'peerTransferring', peer });
  }
}

/** A follower of N2, from which parts of one message have come after these silences. */
function followerAfter(...silences: number[]) {
  const node = new LoneNode({ hardState: hardState(1) });
  node.receive(N2, appendRequest({ term: 1 }));
  hear(node, N2, silences);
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

const TRANSFERS: [timeouts: number, silences: number[]][] = [
  [1, []],
  [1, [0.9 * T]],
  [3, [0, T / 4]],
  [5, [0, T / 2, T, 2 * T]],
];

describe("a follower's patience", () => {
  it.each(TRANSFERS)('is %i election timeouts if parts of a message came after %j ms', (timeouts, silences) => {
    expect(loyalty(followerAfter(...silences))).toBe(timeouts);
  });

  it('ends with the message, and does not grow with late heartbeats', () => {
    const node = followerAfter(0, T / 2);
    for (let count = 0; count < 8; count += 1) {
      wait(node, 0.9 * T);
      node.receive(N2, appendRequest({ term: 1 }));
    }
    expect(loyalty(node)).toBe(1);
  });

  it('ends when the leader campaigns again, but not with a late request from its last campaign', () => {
    const node = followerAfter(0, T / 2);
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

  it.each([
    [N2, 'preCandidate'],
    [N3, 'follower'],
  ])('is, after the connection to %s has closed, a %s', (peer, role) => {
    const node = followerAfter();
    wait(node, 2 * T);
    node.step({ type: 'peerDown', peer });
    node.step({ type: 'peerTransferring', peer: N2 });
    expect(node.status.role).toBe(role);
  });

  it('does not take a message that it sends for a sign of its leader', () => {
    const node = followerAfter();
    wait(node, 2 * T);
    node.step({ type: 'peerTransferring', peer: N2, isOutgoing: true });
    expect(node.status.role).toBe('preCandidate');
  });

  it('stays in the term that it has begun', () => {
    const node = followerAfter();
    node.becomeLeader();
    node.step({ type: 'peerTransferring', peer: N2 });
    expect(node.status.role).toBe('leader');
  });
});

describe("a leader's patience", () => {
  function leaderAfter(silences: readonly number[]) {
    const node = new LoneNode();
    node.becomeLeader();
    hear(node, N2, silences);
    return node;
  }

  function timeoutsToStepDown(node: LoneNode) {
    const startMs = node.nowMs;
    while (node.status.role === 'leader') node.timeout();
    return (node.nowMs - startMs) / T;
  }

  it.each(TRANSFERS)('is %i election timeouts if parts of a message left after %j ms', (timeouts, silences) => {
    expect(timeoutsToStepDown(leaderAfter(silences))).toBe(timeouts);
  });

  it('ends with the next response', () => {
    const node = leaderAfter([0, T / 2, T]);
    node.receive(N2, appendAccepted(1, 1));
    expect(timeoutsToStepDown(node)).toBe(1);
  });
});
