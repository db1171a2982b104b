import { describe, expect, it } from 'vitest';
import { readId, term } from './ids.js';
import { MAX_PENDING_READS } from './reads.js';
import type { LoneNode } from './test-support/lone-node.js';
import { appendAccepted, membershipOf, N1, N2, N3 } from './test-support/raft-builders.js';
import { change, settledLeader } from './test-support/settled-leader.js';

const soleVoter = () => settledLeader({ voters: [N1], votersOutgoing: [], learners: [N2] });
const completed = (node: LoneNode) =>
  node.outcomes.flatMap((each) => (each.type === 'completeRead' ? [each.readId] : []));
const storeRequests = (node: LoneNode) => node.outcomes.filter(({ type }) => type === 'confirmClaim');

describe('reads at a leader that is a quorum by itself, FAILURE-MODES 33', () => {
  it('share one confirmation by the store, which starts after they arrived', () => {
    const node = soleVoter();
    for (const id of [1, 2, 3]) node.read(id);
    expect(completed(node)).toEqual([]);
    node.confirmClaim();
    expect(completed(node)).toEqual([1]);
    node.confirmClaim();
    expect(completed(node)).toEqual([1, 2, 3]);
    expect(storeRequests(node)).toHaveLength(2);
  });

  it('overlap only up to the limit of pending reads', () => {
    const node = soleVoter();
    for (let id = 0; id < MAX_PENDING_READS + 5; id += 1)
      node.step({ type: 'read', readId: readId(id), mayOverlap: true });
    expect(storeRequests(node)).toHaveLength(MAX_PENDING_READS + 1);
  });

  it('may overlap, and then complete with their own confirmation or a later one', () => {
    const node = soleVoter();
    for (const id of [1, 2, 3, 4]) node.step({ type: 'read', readId: readId(id), mayOverlap: true });
    expect(storeRequests(node)).toHaveLength(4);
    node.step({ type: 'claimConfirmed', term: term(0), round: 3 });
    for (const round of [2, 1]) node.step({ type: 'claimConfirmed', term: term(1), round });
    expect(completed(node)).toEqual([1, 2]);
    node.step({ type: 'claimConfirmed', term: term(1), round: 4 });
    expect(completed(node)).toEqual([1, 2, 3, 4]);
  });

  it('ignore the confirmation of another round or term', () => {
    const node = soleVoter();
    node.read(1);
    node.confirmClaim();
    node.read(2);
    node.step({ type: 'claimConfirmed', term: term(1), round: 1 });
    node.step({ type: 'claimConfirmed', term: term(0), round: 2 });
    expect(completed(node)).toEqual([1]);
    node.step({ type: 'claimConfirmed', term: term(1), round: 2 });
    expect(completed(node)).toEqual([1, 2]);
  });

  it("include those of a learner, whose response does not replace the store's", () => {
    const node = soleVoter();
    const responses = () => node.takeSentTo(N2).filter(({ type }) => type === 'readIndexResponse');
    node.receive(N2, { type: 'readIndexRequest', term: term(1), readId: readId(1) });
    node.receive(N2, appendAccepted(1, 1, 1));
    expect(responses()).toEqual([]);
    expect(storeRequests(node)).toHaveLength(1);
    node.confirmClaim();
    expect(responses()).toHaveLength(1);
  });

  it('wait for a voter that is added meanwhile', () => {
    const node = soleVoter();
    node.read(1);
    change(node, { type: 'promote', node: N2 });
    node.confirmClaim();
    expect(completed(node)).toEqual([]);
    node.receive(N2, appendAccepted(1, 2, 1));
    expect(completed(node)).toEqual([1]);
  });

  it('are the only ones that ask the store', () => {
    const node = settledLeader(membershipOf([N1, N2, N3]));
    node.read(1);
    node.receive(N2, appendAccepted(1, 1, 1));
    expect(completed(node)).toEqual([1]);
    expect(storeRequests(node)).toEqual([]);
  });
});
