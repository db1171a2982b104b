import { describe, expect, it } from 'vitest';
import { logIndex, term } from '../ids.js';
import { ENTRY_OVERHEAD_BYTES } from '../log/entry-size.js';
import { LoneNode } from '../test-support/lone-node.js';
import { appendRequest, commandEntry, N2, snapshotAt, THREE_NODES } from '../test-support/raft-builders.js';

const MAX_BYTES = 4_096;
const LAST_INDEX = 2;

function follower(): LoneNode {
  return new LoneNode({ voters: THREE_NODES, config: { maxInFlightBytes: MAX_BYTES } });
}

function receiveEntries(node: LoneNode, byteCount: number, leaderCommit = LAST_INDEX): void {
  const entries = [commandEntry(1, 1, new Uint8Array(byteCount)), commandEntry(LAST_INDEX, 1)];
  node.receive(N2, appendRequest({ term: 1, entries, leaderCommit }));
}

describe.each([
  [
    'is loading a snapshot',
    (node: LoneNode) =>
      node.step({ type: 'snapshotReceived', from: N2, term: term(1), snapshot: snapshotAt(LAST_INDEX, 1) }),
  ],
  ['has many committed entries to apply', (node: LoneNode) => receiveEntries(node, MAX_BYTES)],
])('a follower that %s', (_, fallBehind) => {
  it('asks for no vote until it has caught up', () => {
    const node = follower();
    fallBehind(node);
    node.takeSent();
    node.step({ type: 'peerDown', peer: N2 });
    node.timeout();
    node.timeout();
    expect([node.status.role, node.takeSent()]).toEqual(['follower', []]);
    node.step({ type: 'applied', index: logIndex(LAST_INDEX) });
    node.timeout();
    expect(node.status.role).toBe('preCandidate');
  });

  it('does not take over the leadership', () => {
    const node = follower();
    fallBehind(node);
    node.receive(N2, { type: 'timeoutNow', term: term(1) });
    expect(node.status).toMatchObject({ role: 'follower', currentTerm: 1 });
  });
});

it.each([
  ['a short backlog', 100, LAST_INDEX],
  ['a backlog at the limit', MAX_BYTES - 2 * ENTRY_OVERHEAD_BYTES, LAST_INDEX],
  ['many entries that only a new leader can commit', MAX_BYTES, 0],
])('a follower with %s campaigns', (_, byteCount, leaderCommit) => {
  const node = follower();
  receiveEntries(node, byteCount, leaderCommit);
  node.timeout();
  expect(node.status.role).toBe('preCandidate');
});
