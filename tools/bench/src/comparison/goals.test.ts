import { describe, expect, it } from 'vitest';
import type { ResultRow } from './comparison-results.js';
import { describeGoal, goalOutcomes, type Goal } from './goal-outcomes.js';
import { spreadOf } from './spread.js';

const bySystem: ResultRow['bySystem'] = new Map([
  ['latchkey', spreadOf([2, 8, 16])],
  ['etcd', spreadOf([2])],
  ['zookeeper', spreadOf([4])],
]);
const RATE = { workload: 'put', quantity: 'perSecond' } as const;
const TIME = { workload: 'put', quantity: 'p50Ms' } as const;
const ROWS: readonly ResultRow[] = [
  { ...RATE, bySystem },
  { ...TIME, bySystem },
  { ...RATE, workload: 'get', bySystem: new Map([['latchkey', spreadOf([16])]]) },
];
const peers = ['etcd', 'zookeeper'] as const;

describe('goals', () => {
  it.each<[string, boolean, Goal]>([
    ['put: per second: 2.00×, goal ≥ 2.50× etcd and zookeeper', false, { ...RATE, peers, limit: 2.5 }],
    ['put: p50: 4.00×, goal ≤ 4.00× etcd and zookeeper', true, { ...TIME, peers, limit: 4 }],
    ['put: per second: 0.50×, goal ≥ 0.50× "get"', true, { ...RATE, ofWorkload: 'get', limit: 0.5 }],
    ['put: p50, worst round: 16.00 ms, goal ≤ 8.00 ms', false, { ...TIME, isWorstRound: true, limit: 8 }],
    ['put: per second, worst round: 2 /s, goal ≥ 8 /s', false, { ...RATE, isWorstRound: true, limit: 8 }],
  ])('%s', (text, reached, goal) => {
    const outcomes = goalOutcomes(ROWS, [goal]);
    expect(outcomes.map((outcome) => [describeGoal(outcome), outcome.reached])).toEqual([[text, reached]]);
  });

  it('have no outcome if a workload or one of the peers was not measured', () => {
    const goals: Goal[] = [
      { ...RATE, peers: ['etcd', 'nats'], limit: 1 },
      { ...RATE, ofWorkload: 'lock', limit: 1 },
      { ...RATE, workload: 'lock', limit: 1 },
    ];
    expect(goalOutcomes(ROWS, goals)).toEqual([]);
  });
});
