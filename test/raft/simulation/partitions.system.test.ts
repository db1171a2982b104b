import { describe, expect, it } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import { outsideGate } from '../../support/gate.js';
import { runSimulator } from './run-simulator.js';

/** It stops at the first violation. */
const SWEEP = '--profile partitions --seeds 2..40 --seconds 20 --jobs 1 --stop';
/** Together they reach every event. If a change of timing loses one, add a seed that reaches it. */
const SEEDS = [1, 2, 3, 4, 5];
const EVENTS = [
  ...['crash', 'close', 'rejoin', 'hang', 'cut off', 'forced release', 'new names'].map((what) => `member ${what}`),
  'deploy',
  'rollback',
  'random assignment',
  'handler throws',
  'save fails',
  'client session lost',
];

describe('simulated partitions', () => {
  it('keep every invariant through each kind of fault, and settle afterwards', async () => {
    const missing = new Set(EVENTS);
    for (const seed of SEEDS) {
      const result = await simulate({ seed, seconds: 30, profile: 'partitions' }, ({ what }) => missing.delete(what));
      if (result.violation !== null) expect.fail(reportOf(result));
    }
    expect([...missing]).toEqual([]);
  });

  it('give the same trace for the same seed', async () => {
    const options = { seed: 2, seconds: 10, profile: 'partitions' } as const;
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });

  it.for(
    outsideGate([
      ['partition-released-while-draining', /partitionExclusion is broken/],
      ['partition-save-not-fenced', /freshCheckpoints is broken\n.*was stored while/],
      ['retry-from-the-first-checkpoint', /freshCheckpoints is broken\n.*starts from/],
      ['shares-differ-by-two', /the partitions did not settle.*the shares/],
    ] as const),
  )('kill the mutant %s', async ([mutant, violation], { signal }) => {
    const { stdout, stderr } = await runSimulator(SWEEP, signal, mutant);
    expect(stdout + stderr).toMatch(violation);
  });
});
