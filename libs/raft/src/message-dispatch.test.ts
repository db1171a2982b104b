import { describe, expect, it } from 'vitest';
import { term } from './ids.js';
import { InvariantViolation } from './invariant.js';
import { MAX_TERM } from './message-dispatch.js';
import { LoneNode } from './test-support/lone-node.js';
import { appendRequest, membershipOf, N1, N2, snapshotAt, THREE_NODES } from './test-support/raft-builders.js';
import { change, settledLeader } from './test-support/settled-leader.js';

describe('input that cannot be right', () => {
  it('is ignored if it claims to come from this node', () => {
    expect(new LoneNode().receive(N1, appendRequest({ term: 1 }))).toEqual([]);
  });

  it.each([
    [MAX_TERM, MAX_TERM],
    [MAX_TERM + 1, 0],
  ])('begins above the highest term: %i leads to %i', (sent, adopted) => {
    const [byAppend, bySnapshot] = [new LoneNode(), new LoneNode()];
    byAppend.receive(N2, appendRequest({ term: sent }));
    bySnapshot.step({ type: 'snapshotReceived', from: N2, term: term(sent), snapshot: snapshotAt(5, 1) });
    expect([byAppend.status.currentTerm, bySnapshot.status.currentTerm]).toEqual([adopted, adopted]);
  });

  it('stops the node if its type is unknown', () => {
    const node = settledLeader(membershipOf(THREE_NODES));
    const unknown = { type: 'unknown', term: 1 } as never;
    expect(() => node.step(unknown)).toThrow(InvariantViolation);
    expect(() => node.receive(N2, unknown)).toThrow(InvariantViolation);
    expect(() => change(node, unknown)).toThrow(InvariantViolation);
  });
});
