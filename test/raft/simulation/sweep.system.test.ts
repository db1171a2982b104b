import { describe, expect, it } from 'vitest';
import { environmentNumber } from '../../support/environment-number.js';
import { runSimulator } from './run-simulator.js';

const FIRST_SEED = environmentNumber('SIMULATION_FIRST_SEED', 1);
const SEED_COUNT = environmentNumber('SIMULATION_SEEDS', 30);
const SWARM_SEEDS = { first: FIRST_SEED, count: SEED_COUNT };
/** In this profile, stores are lost, damaged and rolled back. */
const STORES_SEEDS = { first: FIRST_SEED, count: Math.ceil(SEED_COUNT / 2), profile: 'stores' };
const SECONDS = 60;
const JOBS = 2;
const SWEEP_TIMEOUT_MS = 60_000 + SEED_COUNT * 15_000;

describe('simulated clusters under faults by seed', { timeout: SWEEP_TIMEOUT_MS }, () => {
  it('keep every invariant', ({ signal }) => expectEveryPromiseKept(SWARM_SEEDS, signal));

  it('keep every invariant while stores are lost, damaged and rolled back', ({ signal }) =>
    expectEveryPromiseKept(STORES_SEEDS, signal));
});

type Seeds = { readonly first: number; readonly count: number; readonly profile?: string };

/** Fails with the report of every run that failed, each with the command that runs it again. */
async function expectEveryPromiseKept({ first, count, profile = 'swarm' }: Seeds, signal: AbortSignal): Promise<void> {
  const seeds = `--seeds ${first}..${first + count - 1} --seconds ${SECONDS} --profile ${profile}`;
  const { code, stdout, stderr } = await runSimulator(`${seeds} --jobs ${JOBS} --low-priority`, signal);
  if (code !== 0) expect.fail(stdout + stderr);
  expect(stdout).toContain(`${count} runs`);
  expect(stdout).toContain('failed: none');
}
