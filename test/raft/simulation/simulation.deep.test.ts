import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { reportOf, simulate, type PlanOptions } from '../../simulator/index.js';
import { MUTANTS } from '../../../tools/mutation/mutants.mjs';

const SECONDS = 10;
/** A checkpoint that was never written shows when the node begins again, for which it has to crash after one. */
const CHECKPOINT_SECONDS = 20;
const CALM_SEED = 1;
const LYING_SEEDS = [1, 2, 3];

type Regression = {
  readonly what: string;
  /** Reverts the fix. */
  readonly mutant: string;
  /** Absent when the seed no longer reaches the bug. */
  readonly options?: PlanOptions;
};

const regressions = JSON.parse(
  readFileSync(new URL('./regressions.json', import.meta.url), 'utf8'),
) as readonly Regression[];

describe('simulated clusters', () => {
  it('do work: without faults every operation is acknowledged and locks change hands', async () => {
    const result = await simulate({ seed: CALM_SEED, seconds: SECONDS, profile: 'calm' });
    expect(result.violation).toBeNull();
    expect(result.acknowledgedCount).toBeGreaterThan(0.8 * result.operationCount);
    expect(result.operationCount).toBeGreaterThan(100);
    expect(result.lockGrantCount).toBeGreaterThan(0);
  });

  it.each(LYING_SEEDS)('are caught when disks call durable what they have not written, seed %i', async (seed) => {
    const result = await simulate({ seed, seconds: SECONDS, hasLyingDisks: true });
    expect(result.violation).not.toBeNull();
    expect(reportOf(result)).toContain(`again: npm run simulate -- --seed ${seed} --seconds ${SECONDS}`);
  });

  it.each(LYING_SEEDS)('are caught when disks write the log and lie about checkpoints, seed %i', async (seed) => {
    const { violation } = await simulate({
      seed,
      seconds: CHECKPOINT_SECONDS,
      including: ['smallCheckpoints'],
      hasLyingDisks: 'checkpoints',
    });
    expect(violation).not.toBeNull();
  });
});

describe('failures that were found once', () => {
  it('each have a mutant with a direct test', () => {
    const guarded = MUTANTS.filter(({ tests }) => tests !== undefined).map(({ id }) => id);
    expect(regressions.filter(({ mutant }) => !guarded.includes(mutant))).toEqual([]);
  });

  it.each(regressions.flatMap(({ what, options }) => (options === undefined ? [] : [{ what, options }])))(
    '$what',
    async ({ options }) => {
      const result = await simulate(options);
      if (result.violation !== null) expect.fail(reportOf(result));
    },
  );
});
