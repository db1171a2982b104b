import { describe, expect, it } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import { POOLER_INCIDENTS } from '../../simulator/standbys/pooler-incidents.js';
import { outsideGate } from '../../support/gate.js';
import { runSimulator } from './run-simulator.js';

/** Single incidents behind a pooler, then overlapping ones, also with processes that connect directly. */
const RUNS = [{ seed: 6, seconds: 240 }, ...[5, 11].map((seed) => ({ seed, seconds: 30 }))];
const EVENTS = [...Object.keys(POOLER_INCIDENTS), 'crash', 'stop', 'database restart', 'slow database'];

describe('simulated standbys behind a pooler', () => {
  it('keep every invariant, although no session ends with its process', async () => {
    const missing = new Set(EVENTS.map((event) => `standby ${event}`));
    for (const run of RUNS) {
      const result = await simulate({ ...run, profile: 'standbys' }, ({ what }) => missing.delete(what));
      if (result.violation !== null) expect.fail(reportOf(result));
    }
    expect([...missing]).toEqual([]);
  });

  it.for(
    outsideGate([
      ['pooled-owner-awaited', 'promptTakeover'],
      ['pooled-process-never-leaves', 'oneServes'],
    ] as const),
  )('kill the mutant %s', async ([mutant, invariant], { signal }) => {
    const sweep = '--profile standbys --seeds 6..65 --seconds 300 --jobs 1 --stop';
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toContain(`${invariant} is broken`);
  });
});
