import { describe, expect, it } from 'vitest';
import { runSimulator } from './run-simulator.js';

describe('processes that are replaced while they run, FAILURE-MODES 33', () => {
  it.for(['sole', 'duplicates'])('keep every invariant in the profile %s', async (profile, { signal }) => {
    const { code, stdout, stderr } = await runSimulator(
      `--profile ${profile} --seeds 1..8 --seconds 20 --jobs 1`,
      signal,
    );
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toContain('8 runs');
  });

  it.for([
    ['freshReads', 'sole-voter-trusts-itself'],
    ['leaseLifetime', 'sole-voter-renews-unconfirmed'],
  ] as const)('break %s with the mutant %s', async ([invariant, mutant], { signal }) => {
    // A run ends at its first violation, and one mutant breaks both invariants, so the sweep goes on after a failed seed.
    const sweep = '--profile sole --seeds 1..8 --seconds 20 --jobs 1';
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toContain(`${invariant} is broken`);
  });
});
