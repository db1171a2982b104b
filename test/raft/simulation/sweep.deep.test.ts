import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { environmentNumber } from '../../support/environment-number.js';

const SIMULATE = fileURLToPath(new URL('../../../tools/simulate.mjs', import.meta.url));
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
async function expectEveryPromiseKept(seeds: Seeds, signal: AbortSignal): Promise<void> {
  const { code, output } = await sweep(seeds, signal);
  if (code !== 0) expect.fail(output);
  expect(output).toContain(`${seeds.count} runs`);
  expect(output).toContain('failed: none');
}

/** As `npm run simulate` does. */
function sweep(
  { first, count, profile = 'swarm' }: Seeds,
  signal: AbortSignal,
): Promise<{ readonly code: number | null; readonly output: string }> {
  const seeds = ['--seeds', `${first}..${first + count - 1}`, '--seconds', String(SECONDS), '--profile', profile];
  const words = [SIMULATE, ...seeds, '--jobs', String(JOBS), '--low-priority'];
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'pipe'], signal });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  }
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, output }));
  });
}
