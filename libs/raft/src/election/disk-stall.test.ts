import { describe, expect, it } from 'vitest';
import { logIndex, term, type NodeId } from '../ids.js';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  commandEntry,
  ELECTION_TIMEOUT_MS,
  hardState,
  HEARTBEAT_INTERVAL_MS,
  N1,
  N2,
  N3,
  preVoteResponse,
  snapshotAt,
  THREE_NODES,
  voteResponse,
} from '../test-support/raft-builders.js';

const STALL_TIMEOUT_MS = 2 * ELECTION_TIMEOUT_MS;

/** Its no-op is committed; no write completes from now on. */
function leaderOf(voters: readonly NodeId[] = THREE_NODES): LoneNode {
  const node = new LoneNode({ voters, config: { diskStallTimeoutMs: STALL_TIMEOUT_MS } });
  node.becomeLeader();
  node.receive(N2, appendAccepted(1, 1));
  node.takeSent();
  node.outcomes.length = 0;
  node.autoPersist = false;
  return node;
}

/** Time passes, and the peers go on answering. By default they store everything, so nothing but the disk is wrong. */
function passTime(node: LoneNode, durationMs: number, storedIndex: number = node.status.lastLogIndex): void {
  const untilMs = node.nowMs + durationMs;
  while (node.nowMs < untilMs) {
    node.advance(Math.min(HEARTBEAT_INTERVAL_MS, untilMs - node.nowMs));
    for (const peer of [N2, N3]) node.receive(peer, appendAccepted(node.status.currentTerm, storedIndex));
  }
}

describe('a leader whose own write does not end (FAILURE-MODES 30)', () => {
  it('gives way after the timeout, if its peers have stored the entry', () => {
    const node = leaderOf();
    node.propose(new Uint8Array(1));
    passTime(node, STALL_TIMEOUT_MS - 1);
    expect(node.status).toMatchObject({ role: 'leader', isDiskStalled: false });
    expect(node.nextDeadlineMs).toBeLessThanOrEqual(node.nowMs + 1);
    passTime(node, 1);
    expect(node.status).toMatchObject({ role: 'follower', isDiskStalled: true });
    expect(node.outcomes.slice(-2)).toEqual([
      { type: 'roleChanged', role: 'follower', term: 1, leaderId: null },
      { type: 'steppedDown', awaited: 'store' },
    ]);
  });

  it('is asked to look at that very moment, also when nothing else is due then', () => {
    const node = leaderOf();
    node.propose(new Uint8Array(1));
    for (const peer of [N2, N3]) node.receive(peer, appendAccepted(1, 2));
    node.nowMs = STALL_TIMEOUT_MS + node.nowMs - 1;
    node.receive(N2, appendAccepted(1, 1));
    node.step({ type: 'tick' });
    expect(node.nextDeadlineMs).toBe(node.nowMs + 1);
  });

  it('stays while its writes end in time, however many there are', () => {
    const node = leaderOf();
    for (let round = 0; round < 10; round += 1) {
      node.propose(new Uint8Array(1));
      passTime(node, STALL_TIMEOUT_MS / 2);
      node.completeWrites(1);
      node.takeSent();
    }
    expect(node.status.role).toBe('leader');
  });

  it('stays while its disk works through a backlog, and gives way once that stops', () => {
    const node = leaderOf();
    for (let count = 0; count < 10; count += 1) node.propose(new Uint8Array(1));
    for (let count = 0; count < 5; count += 1) {
      passTime(node, STALL_TIMEOUT_MS - 1);
      node.completeWrites(1);
    }
    passTime(node, STALL_TIMEOUT_MS - 1);
    expect(node.status).toMatchObject({ role: 'leader', isDiskStalled: false });
    passTime(node, 1);
    expect(node.status).toMatchObject({ role: 'follower', isDiskStalled: true });
  });

  it('stays for five timeouts if its peers do no better', () => {
    const node = leaderOf();
    node.propose(new Uint8Array(1));
    passTime(node, 5 * STALL_TIMEOUT_MS - 1, 1);
    expect(node.status.role).toBe('leader');
    passTime(node, 2, 1);
    expect(node.status.role).toBe('follower');
  });

  it('stays when it has no write under way', () => {
    const node = leaderOf();
    passTime(node, 10 * STALL_TIMEOUT_MS);
    expect(node.status.role).toBe('leader');
  });

  it('stays when there is nobody to give way to', () => {
    const node = leaderOf([N1]);
    node.propose(new Uint8Array(1));
    node.advance(10 * STALL_TIMEOUT_MS);
    expect(node.status.role).toBe('leader');
    expect(node.nextDeadlineMs).toBeGreaterThan(node.nowMs);
  });

  it('does not give way again soon, when it was elected again: perhaps all disks are slow', () => {
    const node = leaderOf();
    node.propose(new Uint8Array(1));
    passTime(node, STALL_TIMEOUT_MS);
    expect(node.status.role).toBe('follower');
    node.completeWrites();
    node.autoPersist = true;
    node.becomeLeader();
    node.autoPersist = false;
    const electedAtMs = node.nowMs;
    node.propose(new Uint8Array(1));
    passTime(node, STALL_TIMEOUT_MS);
    expect(node.status.role).toBe('leader');
    while (node.status.role === 'leader') passTime(node, HEARTBEAT_INTERVAL_MS);
    expect(node.nowMs - electedAtMs).toBeLessThanOrEqual(10 * ELECTION_TIMEOUT_MS + HEARTBEAT_INTERVAL_MS);
  });
});

describe('a node whose write does not end', () => {
  /** A follower that was given an entry longer ago than a write may take. The others have committed it. */
  function stalledFollower(): LoneNode {
    const node = new LoneNode({ hardState: hardState(1), config: { diskStallTimeoutMs: STALL_TIMEOUT_MS } });
    node.autoPersist = false;
    node.receive(N2, appendRequest({ term: 1, entries: [commandEntry(1, 1)] }));
    for (let beat = 0; beat * HEARTBEAT_INTERVAL_MS < STALL_TIMEOUT_MS; beat += 1) {
      node.nowMs += HEARTBEAT_INTERVAL_MS;
      node.receive(N2, appendRequest({ term: 1, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 1 }));
    }
    node.takeSent();
    return node;
  }

  it('does not campaign, not even by asking, but knows no leader any more', () => {
    const node = stalledFollower();
    for (let attempt = 0; attempt < 3; attempt += 1) node.timeout();
    expect(node.takeSent()).toEqual([]);
    expect(node.status).toMatchObject({ role: 'follower', leaderId: null, currentTerm: 1 });
  });

  it('does not campaign when its leader asks it to', () => {
    const node = stalledFollower();
    node.receive(N2, { type: 'timeoutNow', term: node.status.currentTerm });
    expect(node.status.role).toBe('follower');
  });

  it('answers its leader no more until the write has ended: with its word alone nothing is committed', () => {
    const node = stalledFollower();
    const heartbeat = appendRequest({ term: 1, prevLogIndex: 1, prevLogTerm: 1 });
    node.receive(N2, heartbeat);
    node.receive(N2, appendRequest({ term: 1, prevLogIndex: 9, prevLogTerm: 1 }));
    expect(node.takeSent()).toEqual([]);
    node.completeWrites();
    node.takeSent();
    node.receive(N2, heartbeat);
    expect(node.takeSentTo(N2)).toMatchObject([{ type: 'appendAccepted', matchIndex: 1 }]);
  });

  it('answers its leader all the same while it installs a snapshot, which may take long', () => {
    const node = new LoneNode({ config: { diskStallTimeoutMs: STALL_TIMEOUT_MS } });
    node.step({ type: 'snapshotReceived', from: N2, term: term(0), snapshot: snapshotAt(5, 0) });
    node.autoPersist = false;
    node.step({ type: 'snapshotReceived', from: N2, term: term(0), snapshot: snapshotAt(9, 0) });
    node.nowMs += STALL_TIMEOUT_MS;
    node.takeSent();
    node.receive(N2, appendRequest({ term: 0, prevLogIndex: 9, prevLogTerm: 0 }));
    expect(node.takeSentTo(N2)).toMatchObject([{ type: 'appendAccepted', matchIndex: 5 }]);
  });

  it('campaigns again once the write has ended', () => {
    const node = stalledFollower();
    node.timeout();
    node.completeWrites();
    node.takeSent();
    node.timeout();
    expect(node.status.role).toBe('preCandidate');
    expect(node.takeSent().map(({ to }) => to)).toEqual([N2, N3]);
  });

  it('does not become a candidate by grants that come late', () => {
    const node = new LoneNode({ hardState: hardState(1), config: { diskStallTimeoutMs: STALL_TIMEOUT_MS } });
    node.autoPersist = false;
    node.receive(N2, appendRequest({ term: 1, entries: [commandEntry(1, 1)] }));
    node.timeout();
    expect(node.status.role).toBe('preCandidate');
    node.nowMs = STALL_TIMEOUT_MS;
    node.receive(N3, preVoteResponse(1, 2, true));
    expect(node.status.role).toBe('preCandidate');
  });

  it('does not take the office that others elect it to before its vote is on disk', () => {
    const node = new LoneNode({ config: { diskStallTimeoutMs: STALL_TIMEOUT_MS } });
    node.timeout();
    node.autoPersist = false;
    node.receive(N2, preVoteResponse(0, 1, true));
    node.takeSent();
    node.nowMs += STALL_TIMEOUT_MS;
    for (const voter of [N2, N3]) node.receive(voter, voteResponse(1, true));
    expect(node.status.role).toBe('candidate');
    node.completeWrites();
    expect(node.status.role).toBe('leader');
  });
});

it('elects a sole voter whose vote takes several election timeouts to write', () => {
  const node = new LoneNode({ voters: [N1], config: { diskStallTimeoutMs: 20 * ELECTION_TIMEOUT_MS } });
  node.autoPersist = false;
  for (let count = 0; count < 4; count += 1) node.timeout();
  node.completeWrites(1);
  expect(node.status).toMatchObject({ role: 'leader', currentTerm: 1 });
});

describe('a vote that comes after the election has timed out', () => {
  function timedOut(): LoneNode {
    const node = new LoneNode();
    node.timeout();
    node.receive(N2, preVoteResponse(0, 1, true));
    node.timeout();
    expect(node.status).toMatchObject({ role: 'preCandidate', currentTerm: 1 });
    return node;
  }

  it('elects the candidate', () => {
    const node = timedOut();
    node.receive(N2, voteResponse(1, true));
    expect(node.status).toMatchObject({ role: 'leader', currentTerm: 1 });
  });

  it('does not elect it a second time in that term', () => {
    const node = timedOut();
    node.receive(N2, voteResponse(1, true));
    node.advance(ELECTION_TIMEOUT_MS + 1);
    node.receive(N3, voteResponse(1, true));
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 1 });
  });

  it('does not add to the votes of an earlier term', () => {
    const node = timedOut();
    node.receive(N2, voteResponse(2, true));
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 2 });
  });
});

it('supports no further election while it writes its vote, and while others may be writing theirs', () => {
  const node = new LoneNode();
  const log = { lastLogIndex: logIndex(0), lastLogTerm: term(0) };
  const ask = (): unknown => node.receive(N3, { type: 'preVoteRequest', term: term(2), ...log });
  node.autoPersist = false;
  node.receive(N2, { type: 'voteRequest', term: term(1), ...log, leadershipTransfer: false });
  ask();
  node.nowMs += ELECTION_TIMEOUT_MS;
  node.completeWrites();
  node.advance(2 * ELECTION_TIMEOUT_MS - 1);
  ask();
  node.nowMs += 1;
  ask();
  expect(node.takeSentTo(N3)).toMatchObject([false, false, true].map((voteGranted) => ({ voteGranted })));
});
