import { describe, expect, it } from 'vitest';
import { logIndex } from '../ids.js';
import { ENTRY_OVERHEAD_BYTES } from '../log/entry-size.js';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRejected,
  appendRequest,
  commandEntry,
  ELECTION_TIMEOUT_MS,
  N2,
  N3,
  position,
  snapshotAt,
} from '../test-support/raft-builders.js';
import { acknowledge } from '../test-support/settled-leader.js';
import { MAX_BYTES_HELD_FOR_PEERS } from './compaction.js';

const BASE = 10;
const LAST = 14;

/** The leader of term 2, whose log is compacted up to BASE, and committed with N3's help. N2 has not responded. */
function newLeader(trailingEntries = 0): LoneNode {
  const node = new LoneNode({
    base: position(BASE, 1),
    snapshot: snapshotAt(BASE, 1),
    entries: [11, 12, 13].map((index) => commandEntry(index, 1)),
    config: { trailingEntries, maxUncommittedBytes: Infinity },
  });
  node.becomeLeader();
  acknowledge(node, N3);
  return node;
}

const needSnapshot = (node: LoneNode) =>
  node.receive(N2, appendRejected(2, { prevLogIndex: LAST - 1, lastLogIndex: 3 }));

function baseAfterCheckpoint(node: LoneNode, index: number = node.status.lastLogIndex): number {
  node.step({ type: 'checkpointed', index: logIndex(index) });
  return node.status.firstLogIndex - 1;
}

describe('a leader keeps entries', () => {
  it('for no peer that is behind its base already', () => {
    expect(baseAfterCheckpoint(newLeader())).toBe(LAST);
  });

  it.each([
    [0, BASE],
    [1, LAST + 1],
  ])('for an active peer, with %i bytes over the limit, from %i on', (extraBytes, base) => {
    const node = newLeader();
    node.receive(N2, appendAccepted(2, BASE));
    node.propose(new Uint8Array(MAX_BYTES_HELD_FOR_PEERS - 5 * ENTRY_OVERHEAD_BYTES + extraBytes));
    acknowledge(node, N3);
    expect(baseAfterCheckpoint(node)).toBe(base);
  });

  it.each([
    [ELECTION_TIMEOUT_MS - 1, BASE],
    [ELECTION_TIMEOUT_MS, LAST],
  ])('after a snapshot that was delivered %i ms ago and is not acknowledged, from %i on', (agoMs, base) => {
    const node = newLeader();
    needSnapshot(node);
    node.step({ type: 'snapshotTransferEnded', peer: N2, delivered: true });
    node.nowMs += agoMs;
    expect(baseAfterCheckpoint(node)).toBe(base);
  });

  it('from the snapshot that it asked for, if the driver names an older one', () => {
    const node = newLeader();
    needSnapshot(node);
    node.step({ type: 'snapshotTransferBegun', peer: N2, snapshot: position(BASE - 1, 1) });
    expect(baseAfterCheckpoint(node)).toBe(BASE);
  });

  it.each([
    [BASE - 1, LAST],
    [BASE, BASE],
  ])('when it trims its log, for an absent peer at %i, from %i on', (matchIndex, base) => {
    const node = newLeader(20);
    node.receive(N2, appendAccepted(2, matchIndex));
    node.nowMs += ELECTION_TIMEOUT_MS;
    baseAfterCheckpoint(node);
    node.step({ type: 'trimLog' });
    expect(node.status.firstLogIndex - 1).toBe(base);
  });
});

describe('a former leader keeps entries', () => {
  function deposed(before: (node: LoneNode) => unknown, trailingEntries = 0): LoneNode {
    const node = newLeader(trailingEntries);
    before(node);
    node.receive(N3, appendRequest({ term: 3 }));
    return node;
  }

  it.each([
    [100 * ELECTION_TIMEOUT_MS - 1, BASE],
    [100 * ELECTION_TIMEOUT_MS, LAST],
  ])('%i ms after it was sending a snapshot, from %i on', (agoMs, base) => {
    const node = deposed(needSnapshot);
    node.nowMs += agoMs;
    expect(baseAfterCheckpoint(node)).toBe(base);
  });

  it('for no peer that had caught up', () => {
    const node = deposed((leader) => [needSnapshot(leader), acknowledge(leader, N2)]);
    expect(baseAfterCheckpoint(node)).toBe(LAST);
  });
});
