import { describe, expect, it } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';

const SECONDS = 10;
/** A checkpoint that was never written shows when the node begins again, for which it has to crash after one. */
const CHECKPOINT_SECONDS = 20;
const CALM_SEED = 1;
const LYING_SEEDS = [1, 2, 3];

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
    expect(['durableAcknowledgement', 'voteDurability']).toContain(result.violation?.invariant);
    expect(reportOf(result)).toContain(`again: npm run simulate -- --seed ${seed} --seconds ${SECONDS}`);
  });

  it.each(LYING_SEEDS)('are caught when disks write the log and lie about checkpoints, seed %i', async (seed) => {
    const { violation } = await simulate({
      seed,
      seconds: CHECKPOINT_SECONDS,
      including: ['smallCheckpoints'],
      hasLyingDisks: 'checkpoints',
    });
    expect(['checkpointCommitted', 'indexOrder']).toContain(violation?.invariant);
  });
});
