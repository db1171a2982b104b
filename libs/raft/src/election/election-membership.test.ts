import { describe, expect, it } from 'vitest';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendRequest,
  commandEntry,
  membershipOf,
  N1,
  N2,
  N3,
  N4,
  preVoteResponse,
  voteRequest,
  voteResponse,
} from '../test-support/raft-builders.js';

describe('learners', () => {
  const learner = (): LoneNode => new LoneNode({ membership: membershipOf([N2, N3], { learners: [N1] }) });

  it('never campaign, but forget a leader that is silent', () => {
    const node = learner();
    node.receive(N2, appendRequest({ term: 1 }));
    node.timeout();
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 1, leaderId: null });
    expect(node.nextDeadlineMs).toBeGreaterThan(node.nowMs);
  });

  it('vote when they are asked: the candidate may know a newer membership (FAILURE-MODES 18)', () => {
    const node = learner();
    node.receive(N2, voteRequest({ term: 1 }));
    expect(node.takeSentTo(N2)).toMatchObject([{ voteGranted: true }]);
  });

  it('receive entries and do not count for commits', () => {
    const node = new LoneNode({ membership: membershipOf([N1, N2], { learners: [N3] }) });
    node.becomeLeader();
    expect(node.takeSent().map(({ to }) => to)).toEqual([N2, N3]);
    node.receive(N3, {
      type: 'appendAccepted',
      term: node.status.currentTerm,
      matchIndex: node.status.lastLogIndex,
      confirmRound: 0,
      wantsCommitNotice: true,
    });
    expect(node.status.commitIndex).toBe(0);
  });
});

describe('membership of a candidate', () => {
  it('is the latest in its log, committed or not (Raft §6)', () => {
    const change = { ...commandEntry(1, 1), type: 'membership', membership: membershipOf([N1, N4]) } as const;
    const node = new LoneNode({ entries: [change] });
    node.timeout();
    expect(node.takeSent().map(({ to }) => to)).toEqual([N4]);
  });
});

describe('a node that loses its vote by an entry that is not known to be committed, Raft thesis §4.2.2', () => {
  const entry = { ...commandEntry(1, 1), type: 'membership', membership: membershipOf([N2, N3]) } as const;

  it('campaigns, for it may be needed to commit that entry, and does not count its own vote', () => {
    const node = new LoneNode({ entries: [entry] });
    node.timeout();
    node.receive(N2, preVoteResponse(1, 2, true));
    expect(node.status.role).toBe('preCandidate');
    node.receive(N3, preVoteResponse(1, 2, true));
    node.receive(N2, voteResponse(2, true));
    expect(node.status.role).toBe('candidate');
    node.receive(N3, voteResponse(2, true));
    expect(node.status.role).toBe('leader');
  });
});
