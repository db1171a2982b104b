import { describe, expect, it } from 'vitest';
import { runSimulator } from './run-simulator.js';

/** It stops at the first violation. If a change of timing lets another invariant find a mutant first, start at a later seed. */
const SWEEP = '--profile fleet --seeds 4..42 --seconds 20 --jobs 1 --stop';

describe('the invariants of roll-outs', () => {
  it.for([
    ['candidateExposure', 'every-instance-a-canary'],
    ['canaryReturn', 'abort-not-signalled'],
    ['atomicPromotion', 'promotion-skips-deletions'],
    ['rolloutEnds', 'new-leader-leaves-rollouts'],
    ['harmlessPlans', 'plan-aborts-a-rollout'],
  ] as const)('%s kills the mutant %s', async ([invariant, mutant], { signal }) => {
    const { stdout, stderr } = await runSimulator(SWEEP, signal, mutant);
    expect(stdout + stderr).toContain(`${invariant} is broken`);
  });
});
