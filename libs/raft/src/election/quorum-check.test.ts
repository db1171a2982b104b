import { describe, expect, it } from 'vitest';
import type { NodeId } from '../ids.js';
import { LoneNode } from '../test-support/lone-node.js';
import { settledLeader } from '../test-support/settled-leader.js';
import {
  appendAccepted,
  ELECTION_TIMEOUT_MS,
  FIVE_NODES,
  HEARTBEAT_INTERVAL_MS,
  membershipOf,
  N1,
  N2,
  N3,
  THREE_NODES,
} from '../test-support/raft-builders.js';

function leaderOf(voters: readonly NodeId[] = THREE_NODES): LoneNode {
  const node = new LoneNode({ voters });
  node.becomeLeader();
  return node;
}

describe('CheckQuorum, Raft thesis §6.2', () => {
  it('ends a leader that no majority has answered for one election timeout, in its term and with its vote', () => {
    const node = leaderOf();
    node.advance(ELECTION_TIMEOUT_MS - 1);
    expect(node.status.role).toBe('leader');
    node.advance(1);
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 1, votedFor: N1, leaderId: null });
    node.takeSent();
    node.advance(HEARTBEAT_INTERVAL_MS);
    expect(node.takeSent()).toEqual([]);
  });

  it('leaves a leader alone that a majority answers, also by rejections, and names its next check as a deadline', () => {
    const node = leaderOf();
    for (let round = 0; round < 10; round += 1) {
      node.nowMs += ELECTION_TIMEOUT_MS / 2;
      node.receive(N2, appendAccepted(1, 1));
      node.step({ type: 'tick' });
    }
    expect(node.status.role).toBe('leader');
    expect(node.nextDeadlineMs).toBeLessThanOrEqual(node.nowMs + ELECTION_TIMEOUT_MS);
  });

  it('counts from the time at which a majority was last heard, not from the last check', () => {
    const node = leaderOf();
    node.nowMs += 10;
    node.receive(N2, appendAccepted(1, 1));
    node.advance(ELECTION_TIMEOUT_MS - 10);
    expect(node.status.role).toBe('leader');
    node.advance(9);
    expect(node.status.role).toBe('leader');
    node.advance(1);
    expect(node.status.role).toBe('follower');
  });

  it('is not satisfied by a minority', () => {
    const node = leaderOf(FIVE_NODES);
    node.nowMs += ELECTION_TIMEOUT_MS;
    node.receive(N2, appendAccepted(1, 1));
    node.step({ type: 'tick' });
    expect(node.status.role).toBe('follower');
  });

  it('ends the leader no later when its connections are known to be closed', () => {
    const node = leaderOf();
    for (const peer of [N2, N3]) node.step({ type: 'peerDown', peer });
    node.advance(ELECTION_TIMEOUT_MS);
    expect(node.status.role).toBe('follower');
  });

  it('leaves a leader alone whose followers are there while their disks are slow, however many writes come', () => {
    const WRITE_INTERVAL_MS = 10;
    const node = settledLeader(membershipOf(THREE_NODES), { config: { maxInFlightAppends: 1_000 } });
    const untilMs = node.nowMs + 3 * ELECTION_TIMEOUT_MS;
    while (node.nowMs < untilMs) {
      node.propose(new Uint8Array(1));
      for (const { to, message } of node.takeSent()) {
        // What has entries is answered when they are durable, which they never are here.
        if (message.type !== 'appendRequest' || message.entries.length > 0) continue;
        node.receive(to, appendAccepted(1, 1, message.confirmRound));
      }
      node.advance(WRITE_INTERVAL_MS);
    }
    expect(node.status.role).toBe('leader');
  });

  it('never ends a sole voter', () => {
    const node = leaderOf([N1]);
    for (let round = 0; round < 5; round += 1) node.advance(ELECTION_TIMEOUT_MS);
    expect(node.status.role).toBe('leader');
  });
});
