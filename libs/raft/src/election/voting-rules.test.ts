import { describe, expect, it } from 'vitest';
import { logIndex } from '../ids.js';
import type { RaftMessage } from '../messages.js';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendRequest,
  ELECTION_TIMEOUT_MS,
  entriesOfTerms,
  FAST_ELECTION_RETRY_MS,
  hardState,
  N2,
  N3,
  preVoteRequest,
  snapshotAt,
  voteRequest,
  voteResponse,
} from '../test-support/raft-builders.js';

function isGranted(node: LoneNode, request: RaftMessage): boolean {
  node.takeSent();
  node.receive(N3, request);
  return node.takeSentTo(N3).some((message) => 'voteGranted' in message && message.voteGranted);
}

describe('a vote', () => {
  it('is refused for an earlier term, and stays available in this one', () => {
    const node = new LoneNode({ hardState: hardState(5) });
    expect(isGranted(node, voteRequest({ term: 4 }))).toBe(false);
    expect(node.status.votedFor).toBeNull();
  });

  it("is refused to a log that ends before this node's checkpoint, whatever its last term", () => {
    const node = new LoneNode({
      entries: entriesOfTerms(1, 1, 1),
      snapshot: snapshotAt(3, 1),
      joinedIndex: logIndex(1),
    });
    expect(isGranted(node, voteRequest({ term: 3, lastLogIndex: 2, lastLogTerm: 2 }))).toBe(false);
  });

  it('is refused to a log that lacks a committed entry, even after a delayed heartbeat with a lower commit index', () => {
    const node = new LoneNode();
    for (const leaderCommit of [9, 2]) node.receive(N2, appendRequest({ term: 1, leaderCommit }));
    node.nowMs += ELECTION_TIMEOUT_MS;
    expect(isGranted(node, voteRequest({ term: 2, lastLogIndex: 8, lastLogTerm: 1 }))).toBe(false);
  });

  it('is requested as no transfer after a pre-vote', () => {
    const node = new LoneNode();
    node.becomeCandidate();
    expect(node.takeSentTo(N2)).toEqual([voteRequest({ term: 1 }, false)]);
  });

  it('gets twice the time of a pre-vote in a fast election', () => {
    const node = new LoneNode();
    node.step({ type: 'peerUp', peer: N2 });
    node.becomeCandidate();
    // Each attempt doubles the time too, and the pre-vote was the first.
    expect(node.nextDeadlineMs - node.nowMs).toBeGreaterThanOrEqual(4 * FAST_ELECTION_RETRY_MS);
  });
});

describe('a node whose store was slow to record a term', () => {
  it.each<[string, RaftMessage[], boolean]>([
    ['waits for the other voters if it has voted', [voteRequest({ term: 1 })], false],
    ['supports an election at once if it has not voted', [voteResponse(1, false)], true],
    ['supports one at once if it has heard the winner', [voteRequest({ term: 1 }), appendRequest({ term: 1 })], true],
  ])('%s', (_, messages, grants) => {
    const node = new LoneNode();
    node.autoPersist = false;
    for (const message of messages) node.receive(N2, message);
    node.nowMs += 100;
    node.completeWrites();
    node.step({ type: 'peerDown', peer: N2 });
    expect(isGranted(node, preVoteRequest({ term: 2 }))).toBe(grants);
  });
});
