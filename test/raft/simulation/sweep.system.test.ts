import { describe, expect, it } from 'vitest';
import { DRAWN_CLASSES, planFor } from '../../simulator/plan.js';
import { UNTIL_HUNG } from './reach.js';
import { expectInvariantsKept } from './run-simulator.js';

const SWEEPS = [
  { profile: 'swarm', first: 1, count: 10, seconds: 40 },
  // Stores are lost, damaged and rolled back.
  { profile: 'stores', first: 11, count: 8, seconds: 40 },
  // Processes are replaced while they run (FAILURE-MODES 33).
  { profile: 'sole', first: 1, count: 4, seconds: 20 },
  { profile: 'duplicates', first: 5, count: 4, seconds: 20 },
] as const;

describe('simulated clusters under faults by seed', UNTIL_HUNG, () => {
  it.for(SWEEPS)('keep every invariant in the profile $profile', (sweep, { signal }) =>
    expectInvariantsKept(sweep, signal),
  );

  it('have each kind of fault in several runs', () => {
    const plans = SWEEPS.flatMap(({ profile, first, count }) =>
      Array.from({ length: count }, (_, index) => planFor({ profile, seed: first + index })),
    );
    expect(DRAWN_CLASSES.filter((name) => plans.filter(({ faults }) => name in faults).length < 2)).toEqual([]);
  });
});
