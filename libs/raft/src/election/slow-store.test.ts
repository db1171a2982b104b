import { describe, expect, it } from 'vitest';
import { term, type NodeId } from '../ids.js';
import { ENTRY_OVERHEAD_BYTES } from '../log/entry-size.js';
import { LoneNode } from '../test-support/lone-node.js';
import {
  appendAccepted,
  appendRequest,
  commandEntry,
  ELECTION_TIMEOUT_MS,
  FIVE_NODES,
  hardState,
  HEARTBEAT_INTERVAL_MS,
  membershipOf,
  N1,
  N2,
  N3,
  N4,
  THREE_NODES,
} from '../test-support/raft-builders.js';
import { acknowledge, change, settledLeader } from '../test-support/settled-leader.js';

const STALL_TIMEOUT_MS = 2 * ELECTION_TIMEOUT_MS;

/** The peers store everything at once. */
function timeoutsToStepDown(node: LoneNode): number {
  const startMs = node.nowMs;
  while (node.status.role === 'leader' && node.nowMs < startMs + 10 * STALL_TIMEOUT_MS) {
    acknowledge(node, N2, N3);
    node.advance(HEARTBEAT_INTERVAL_MS);
  }
  return (node.nowMs - startMs) / STALL_TIMEOUT_MS;
}

describe('a leader whose store hangs', () => {
  it.each([
    [96, 1],
    [288, 1.5],
    [900, 2],
  ])('waits with a write of %i KiB for %d timeouts', (kibibytes, timeouts) => {
    const node = settledLeader(membershipOf(THREE_NODES));
    node.autoPersist = false;
    node.propose(new Uint8Array(kibibytes * 1024 - ENTRY_OVERHEAD_BYTES));
    expect(timeoutsToStepDown(node)).toBe(timeouts);
  });

  it('steps down in a joint membership too', () => {
    const node = settledLeader(membershipOf(THREE_NODES, { learners: [N4] }));
    node.autoPersist = false;
    change(node, { type: 'setVoters', voters: [N1, N2, N4] });
    while (node.status.role === 'leader' && node.nowMs < 10 * STALL_TIMEOUT_MS) {
      for (const peer of [N2, N3, N4]) node.receive(peer, appendAccepted(1, 1));
      node.advance(HEARTBEAT_INTERVAL_MS);
    }
    expect(node.outcomes).toContainEqual({ type: 'steppedDown', awaited: 'store' });
  });
});

describe('a follower whose store has hung for a timeout', () => {
  function stalled(voters: readonly NodeId[]): LoneNode {
    const node = new LoneNode({ voters, hardState: hardState(1) });
    node.autoPersist = false;
    node.receive(N2, appendRequest({ term: 1, entries: [commandEntry(1, 1)] }));
    node.nowMs += STALL_TIMEOUT_MS;
    return node;
  }

  it.each([
    [THREE_NODES, 1],
    [FIVE_NODES, 0],
  ])(
    'among %j sends %i responses to a heartbeat, since it falls silent only for a majority without it',
    (voters, count) => {
      const node = stalled(voters);
      node.receive(N2, appendRequest({ term: 1 }));
      expect(node.takeSent()).toHaveLength(count);
    },
  );

  it('still acknowledges new entries once they are written', () => {
    const node = stalled(FIVE_NODES);
    node.receive(N2, appendRequest({ term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [commandEntry(2, 1)] }));
    node.completeWrites();
    expect(node.takeSentTo(N2).at(-1)).toMatchObject({ matchIndex: 2 });
  });

  it('keeps a leader that it hears', () => {
    const node = stalled(THREE_NODES);
    node.nowMs += 5 * STALL_TIMEOUT_MS;
    node.receive(N2, appendRequest({ term: 1 }));
    expect(node.advance(1)).toEqual([]);
  });
});

describe('a transfer of leadership', () => {
  it.each([
    [N2, 4],
    [null, 8],
  ])('to %s gets the time of %i slow writes', (to, writeCount) => {
    const WRITE_MS = 110;
    const node = settledLeader(membershipOf(THREE_NODES));
    node.step({ type: 'storeChecked', durationMs: WRITE_MS });
    const startMs = node.nowMs;
    node.step({ type: 'transferLeadership', to });
    while (node.status.transferTarget !== null) {
      acknowledge(node, N2, N3);
      node.timeout();
    }
    expect(node.nowMs - startMs).toBeCloseTo(writeCount * WRITE_MS);
  });

  it('reaches a target that has not heard of the term yet', () => {
    const node = new LoneNode();
    node.receive(N2, { type: 'timeoutNow', term: term(3) });
    expect(node.status).toMatchObject({ role: 'candidate', currentTerm: 4 });
  });
});
