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

  it.each([
    [2, T / 8],
    [5, 100 * T],
  ])('is %i election timeouts from the last response if an upload has been arriving for %i ms', (timeouts, forMs) => {
    const node = leaderAfter([]);
    wait(node, T / 2);
    node.step({ type: 'slowInflow', forMs });
    expect(timeoutsToStepDown(node)).toBe(timeouts - 0.5);
  });

  it('is in doubt from the usual timeout until a response comes', () => {
    const node = leaderAfter([]);
    const doubts = () => node.outcomes.flatMap((each) => (each.type === 'doubtChanged' ? each.isInDoubt : []));
    node.step({ type: 'slowInflow', forMs: T });
    wait(node, T - 1);
    expect(doubts()).toEqual([]);
    wait(node, 1);
    expect(doubts()).toEqual([true]);
    wait(node, T);
    node.receive(N2, appendAccepted(1, 1));
    wait(node, T / 2);
    expect([doubts(), node.status.role]).toEqual([[true, false], 'leader']);
  });

  it('does not count an upload that came before the last response', () => {
    const node = leaderAfter([]);
    node.step({ type: 'slowInflow', forMs: T });
    wait(node, 1);
    for (const peer of [N2, N3]) node.receive(peer, appendAccepted(1, 1));
    expect(timeoutsToStepDown(node)).toBe(1);
  });
});
