import { describe, expect, it } from 'vitest';
import { logIndex, readId, term, type NodeId } from '../ids.js';
import { ENTRY_OVERHEAD_BYTES } from '../log/entry-size.js';
import { RaftLog } from '../log/raft-log.js';
import { ASK_REST_AFTER_MS, MAX_PENDING_READS } from '../reads.js';
import type { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  ELECTION_TIMEOUT_MS,
  entriesOfTerms,
  FIVE_NODES,
  membershipOf,
  N2,
  N3,
  N4,
  NO_BASE,
  THREE_NODES,
} from '../test-support/raft-builders.js';
import { acknowledge, settledLeader } from '../test-support/settled-leader.js';
import { nextIndexAfterRejection } from './append-responses.js';
import { Progress } from './progress.js';

const THREE = membershipOf(THREE_NODES);
const BYTE = new Uint8Array(1);
const receivers = (node: LoneNode): NodeId[] => node.takeSent().map(({ to }) => to);

describe('a read round', () => {
  it('asks the rest of the voters only after a while', () => {
    const node = settledLeader(THREE);
    node.read(1);
    node.advance(ASK_REST_AFTER_MS - 1);
    expect(receivers(node)).toEqual([N2]);
    node.advance(1);
    expect(receivers(node)).toEqual([N3]);
  });

  it.each([
    [[N2], [N3]],
    [[N2, N3], [N2]],
  ])('asks, after losing %j, %j at once', (lost, asked) => {
    const node = settledLeader(THREE);
    for (const peer of lost) node.step({ type: 'peerDown', peer });
    node.read(1);
    expect(receivers(node)).toEqual(asked);
  });

  it('counts towards the limit of pending reads', () => {
    const node = settledLeader(THREE);
    for (let id = 0; id <= MAX_PENDING_READS; id += 1) node.read(id);
    expect(node.outcomes).toEqual([{ type: 'failRead', readId: MAX_PENDING_READS }]);
  });

  it('leaves nothing to refuse when a leader without reads steps down', () => {
    const node = settledLeader(THREE);
    node.receive(N2, appendRequest({ term: 2 }));
    expect(receivers(node)).toEqual([N2]);
  });
});

describe('a commit notice', () => {
  it('reaches a peer for each commit of entries that it holds', () => {
    const node = settledLeader(membershipOf(FIVE_NODES));
    node.propose(BYTE, BYTE);
    acknowledge(node, N2);
    node.takeSent();
    for (const index of [2, 3]) node.receive(N3, appendAccepted(1, index));
    expect(node.takeSentTo(N2)).toMatchObject([{ leaderCommit: 2 }, { leaderCommit: 3 }]);
  });

  it.each<[string, (node: LoneNode) => unknown]>([
    ['whose log the leader is probing', (node) => node.step({ type: 'peerDown', peer: N4 })],
    ['whose next entry is compacted', (node) => node.step({ type: 'checkpointed', index: logIndex(4) })],
  ])('does not precede the response to a read of a peer %s', (_, change) => {
    const config = { maxInFlightAppends: 1, trailingEntries: 0 };
    const node = settledLeader(membershipOf(THREE_NODES, { learners: [N4] }), { config });
    node.nowMs += ELECTION_TIMEOUT_MS;
    for (let count = 0; count < 3; count += 1) {
      node.propose(BYTE);
      acknowledge(node, N2, N3);
    }
    change(node);
    node.takeSent();
    node.receive(N4, { type: 'readIndexRequest', term: term(1), readId: readId(1) });
    node.receive(N2, appendAccepted(1, 4, 1));
    expect(node.takeSentTo(N4)).toMatchObject([{ type: 'readIndexResponse' }]);
  });
});

describe('a large entry', () => {
  it('is sent behind others if the window has room', () => {
    const node = settledLeader(THREE, { config: { maxAppendBytes: 100 } });
    node.propose(BYTE);
    node.propose(new Uint8Array(200));
    expect(node.takeSentTo(N2)).toHaveLength(2);
  });

  it('is accepted up to the limit of uncommitted bytes', () => {
    const node = settledLeader(THREE, { config: { maxUncommittedBytes: 100 } });
    node.propose(new Uint8Array(100 - ENTRY_OVERHEAD_BYTES));
    expect(node.outcomes).toMatchObject([{ type: 'proposalAppended' }]);
  });
});

describe('a peer that has term 2 from entry 2 on, and rejects entry 4', () => {
  it.each([
    [[1, 1, 1, 3], 2],
    [[1, 2, 3, 3], 3],
  ])('is sent, from a log with the terms %j, entry %i next', (terms, nextIndex) => {
    const log = new RaftLog(NO_BASE, THREE, entriesOfTerms(...terms));
    const conflict = { prevLogIndex: logIndex(4), conflictTerm: term(2), conflictIndex: logIndex(2) };
    const rest = { type: 'appendRejected', term: term(3), lastLogIndex: logIndex(4), confirmRound: 0 } as const;
    expect(nextIndexAfterRejection(log, { ...conflict, ...rest })).toBe(nextIndex);
  });
});

describe("a peer's progress", () => {
  it('times the oldest append in flight', () => {
    const node = settledLeader(THREE);
    for (let count = 0; count < 2; count += 1) {
      node.propose(BYTE);
      node.nowMs += 10;
    }
    acknowledge(node, N2);
    expect(node.status.writeDelayMs).toBe(20);
  });

  it('ignores the rejection of an earlier probe', () => {
    const progress = new Progress(N2, { nextIndex: logIndex(10), nowMs: 0, limits: { maxAppends: 1, maxBytes: 1 } });
    const isCurrent = (index: number) =>
      progress.isCurrentRejection({ prevLogIndex: logIndex(index), lastLogIndex: logIndex(3) });
    expect([isCurrent(8), isCurrent(9)]).toEqual([false, true]);
  });

  it('shows it as active for less than an election timeout', () => {
    const node = settledLeader(THREE);
    node.nowMs += ELECTION_TIMEOUT_MS;
    acknowledge(node, N3);
    expect(node.status.progress.map(({ recentlyActive }) => recentlyActive)).toEqual([false, true]);
  });
});
