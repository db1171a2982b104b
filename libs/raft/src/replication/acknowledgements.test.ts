import { describe, expect, it } from 'vitest';
import { logIndex, term } from '../ids.js';
import { ENTRY_OVERHEAD_BYTES } from '../log/entry-size.js';
import { LoneNode } from '../test-support/lone-node.js';
import { appendRequest, commandEntry, entriesOfTerms, N2, snapshotAt } from '../test-support/raft-builders.js';

const TEN_ENTRIES = entriesOfTerms(...Array<number>(10).fill(1));

function acknowledged(node: LoneNode, append: Omit<Parameters<typeof appendRequest>[0], 'term'>) {
  node.takeSent();
  node.receive(N2, appendRequest({ term: 1, ...append }));
  return node.takeSentTo(N2).flatMap((message) => (message.type === 'appendAccepted' ? message.matchIndex : []));
}

describe('a follower that may be three committed entries behind with applying', () => {
  const follower = () =>
    new LoneNode({ entries: TEN_ENTRIES, config: { maxUncommittedBytes: 3 * ENTRY_OVERHEAD_BYTES } });
  const heartbeat = (leaderCommit: number) => ({ prevLogIndex: 10, prevLogTerm: 1, leaderCommit });

  it.each([
    [3, 10],
    [4, 3],
  ])('acknowledges, with %i of them, up to entry %i', (leaderCommit, matchIndex) => {
    expect(acknowledged(follower(), heartbeat(leaderCommit))).toEqual([matchIndex]);
  });

  it('acknowledges more as it applies', () => {
    const node = follower();
    acknowledged(node, heartbeat(10));
    node.step({ type: 'applied', index: logIndex(2) });
    expect(acknowledged(node, heartbeat(10))).toEqual([5]);
  });

  it('counts from a snapshot that it is still loading', () => {
    const node = follower();
    node.step({ type: 'snapshotReceived', from: N2, term: term(1), snapshot: snapshotAt(4, 1) });
    expect(acknowledged(node, heartbeat(10))).toEqual([7]);
  });
});

describe('a follower', () => {
  it('acknowledges durable entries again without waiting for a later write', () => {
    const node = new LoneNode({ entries: entriesOfTerms(1) });
    node.autoPersist = false;
    acknowledged(node, { prevLogIndex: 1, prevLogTerm: 1, entries: [commandEntry(2, 1)] });
    expect(acknowledged(node, { entries: entriesOfTerms(1) })).toEqual([1]);
  });

  it('ignores entries whose first does not follow the checked one', () => {
    expect(acknowledged(new LoneNode(), { entries: [commandEntry(2, 1), commandEntry(2, 1)] })).toEqual([]);
  });

  it('acknowledges the snapshot of a former leader to nobody while it knows no leader', () => {
    const node = new LoneNode({ entries: entriesOfTerms(1, 2) });
    node.step({ type: 'snapshotReceived', from: N2, term: term(1), snapshot: snapshotAt(1, 1) });
    expect([node.status.snapshotIndex, node.sent]).toEqual([1, []]);
  });
});
