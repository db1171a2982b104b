import { describe, expect, it } from 'vitest';
import type { ResultRow } from './comparison-results.js';
import { describeGoal, goalOutcomes, type Goal } from './goals.js';
import { spreadOf } from './spread.js';

const ROW: ResultRow = {
  workload: 'put',
  quantity: 'p50Ms',
  bySystem: new Map([
    ['latchkey', spreadOf([2])],
    ['etcd', spreadOf([6])],
  ]),
};
const goal = (rest: { against: 'etcd' | 'nats'; advantage: number } | { atMost: number }): Goal => ({
  workload: 'put',
  quantity: 'p50Ms',
  ...rest,
});

describe('goals', () => {
  it('are reached by the advantage over a peer, or by a value of its own', () => {
    const outcomes = goalOutcomes(
      [ROW],
      [goal({ against: 'etcd', advantage: 3 }), goal({ against: 'etcd', advantage: 3.1 }), goal({ atMost: 2 })],
    );
    expect(outcomes.map(({ reached }) => reached)).toEqual([true, false, true]);
  });

  it('that every round must keep are missed by one bad round among good ones', () => {
    const what = { workload: 'leader killed', quantity: 'failedWrites' } as const;
    const row: ResultRow = { ...what, bySystem: new Map([['latchkey', spreadOf([0, 3, 0])]]) };
    const outcomes = goalOutcomes(
      [row],
      [
        { ...what, neverAbove: 0 },
        { ...what, neverAbove: 3 },
      ],
    );
    expect(outcomes.map(({ reached }) => reached)).toEqual([false, true]);
    expect(outcomes.map(describeGoal)[0]).toContain('3.0 at worst, goal never above 0');
  });

  it('for growth compare Latchkey with itself, where both sizes were measured', () => {
    const rate = (workload: string, value: number): ResultRow => ({
      workload,
      quantity: 'perSecond',
      bySystem: new Map([['latchkey', spreadOf([value])]]),
    });
    const goals = [0.5, 0.6].map((share): Goal => ({
      workload: 'many',
      quantity: 'perSecond',
      ofWorkload: 'few',
      share,
    }));
    const outcomes = goalOutcomes([rate('few', 100), rate('many', 50)], goals);
    expect(outcomes.map(({ reached }) => reached)).toEqual([true, false]);
    expect(outcomes.map(describeGoal)[1]).toBe('many, per second: 0.50 times that of "few", goal 0.60');
    expect(goalOutcomes([rate('many', 50)], goals)).toEqual([]);
  });

  it('have no outcome where the workload or the peer was not measured', () => {
    expect(goalOutcomes([ROW], [goal({ against: 'nats', advantage: 1 })])).toEqual([]);
    expect(goalOutcomes([], [goal({ atMost: 2 })])).toEqual([]);
  });

  it('say what was measured and what was wanted', () => {
    const outcomes = goalOutcomes([ROW], [goal({ against: 'etcd', advantage: 4 }), goal({ atMost: 1 })]);
    expect(outcomes.map(describeGoal)).toEqual([
      'put, p50: 3.00 times as good as etcd, goal 4.00',
      'put, p50: 2.00 ms, goal at most 1',
    ]);
  });
});
