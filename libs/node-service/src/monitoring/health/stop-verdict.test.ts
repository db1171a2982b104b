import { describe, expect, it } from 'vitest';
import { stopVerdict, type StopSituation, type VoterReport } from './stop-verdict.js';

type Change = Partial<VoterReport> | 'down' | 'silent';

function verdict(size: number, changes: Record<string, Change> = {}, situation: Partial<StopSituation> = {}) {
  const ids = Array.from({ length: size }, (_, index) => `n${index + 1}`);
  const healthy = {
    takesPart: true,
    notReady: null,
    lagEntries: 0,
    connectedTo: ids.filter((id) => changes[id] !== 'down'),
    intent: null,
  };
  const voters = ids.map((id) => {
    const change = changes[id];
    return {
      id,
      isConnected: change !== 'down',
      report: typeof change === 'string' ? null : { ...healthy, ...change },
    };
  });
  const usual = { nodeId: 'n1', hasLeader: true, isChangingMembers: false, takeTurns: false };
  const { safe, reason } = stopVerdict({ ...usual, voters, rejoining: [], ...situation });
  return `${safe ? 'go' : 'wait'}: ${reason}`;
}

describe('a node waits', () => {
  it.each<[Change, string]>([
    ['down', 'n2 is not connected'],
    ['silent', 'n2 does not report its state'],
    [{ notReady: 'loading' }, 'n2 is not ready (loading)'],
    [{ lagEntries: 5_001 }, 'n2 is more than 5000 log entries behind'],
    [{ takesPart: false }, 'n2 does not vote at the moment'],
    [{ intent: 'stopping' }, 'n2 is about to stop'],
    [{ connectedTo: ['n1', 'n2'] }, 'n2 and n3 are not connected'],
  ])('for a voter that is %j', (n2, reason) => {
    expect(verdict(3, { n2 })).toBe(`wait: ${reason}`);
  });

  it('during an election, a change of members, and a silence that has not cost the leader', () => {
    expect(verdict(3, { n2: 'down', n3: { notReady: 'no leader' } }, { hasLeader: false })).toMatch(/^wait/);
    expect(verdict(3, {}, { isChangingMembers: true })).toMatch(/^wait: a change/);
    expect(verdict(3, { n2: 'down', n3: 'silent' })).toMatch(/^wait/);
  });

  it('for a connected voter that is silent during an election', () => {
    expect(verdict(3, { n2: 'down', n3: 'silent' }, { hasLeader: false })).toMatch(/^wait/);
    expect(verdict(3, { n2: 'silent', n3: 'silent' }, { hasLeader: false })).toMatch(/^wait/);
  });

  it('if the majority may include voters that it cannot reach itself', () => {
    const cutOff = { n3: 'down', n4: 'down', n5: 'down' } as const;
    expect(verdict(5, { ...cutOff, n2: 'silent' })).toMatch(/^wait/);
    const n2 = { connectedTo: ['n1', 'n3'], intent: 'waiting' } as const;
    expect(verdict(5, { ...cutOff, n2 }, { hasLeader: false })).toMatch(/^wait/);
  });

  it('if its own list of the voters may be out of date', () => {
    expect(verdict(2, {}, { isChangingMembers: true })).toMatch(/^wait/);
    expect(verdict(1, {}, { nodeId: 'learner', isChangingMembers: true })).toMatch(/^wait/);
    expect(verdict(1, { n1: 'silent' }, { nodeId: 'learner' })).toMatch(/^wait/);
  });

  it('for a majority in which all are connected, not only each to some', () => {
    const ring = { n2: { connectedTo: ['n3', 'n5'] }, n3: { connectedTo: ['n2', 'n4'] } };
    expect(verdict(5, ring)).toBe('wait: n2 and n4 are not connected; n3 and n5 are not connected');
    expect(verdict(5, { n2: ring.n2 })).toBe('go: n2, n3, n5 have a majority without it');
  });

  it('for the others that stop only if they take turns', () => {
    const leaving = { n2: 'down', n3: { intent: 'waiting' } } as const;
    expect(verdict(3, leaving)).toBe('go: all voters that run are being stopped');
    expect(verdict(3, leaving, { takeTurns: true })).toBe('wait: n2 is not connected');
  });
});

describe('a node does not wait', () => {
  it('if the others are a majority', () => {
    expect(verdict(3, { n2: { intent: 'waiting' } })).toBe('go: n2, n3 have a majority without it');
    expect(verdict(5, { n2: 'down' })).toBe('go: n3, n4, n5 have a majority without it');
    expect(verdict(4, { n2: 'down' })).toMatch(/^wait/);
  });

  it('if waiting cannot help', () => {
    const always = { takeTurns: true };
    expect(verdict(1, {}, always)).toMatch(/^go: a cluster of fewer/);
    expect(verdict(2, {}, always)).toMatch(/^go: a cluster of fewer/);
    expect(verdict(3, { n2: 'down' }, { ...always, nodeId: 'learner' })).toBe('go: it is not a voter');
    expect(verdict(3, { n1: { takesPart: false }, n2: 'down' }, always)).toBe('go: it does not vote at the moment');
    expect(verdict(3, { n2: 'down', n3: { takesPart: false } }, { ...always, hasLeader: false })).toMatch(/^go.*lost/);
  });
});
