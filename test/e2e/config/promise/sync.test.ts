import { describe, expect, it } from 'vitest';
import { environmentNumber } from '../../../support/environment-number.js';
import { SyncModel } from './sync-model.js';

const DEFAULT_SEED_COUNT = 8;
const FIRST_SEED = environmentNumber('PROMISE_FIRST_SEED', 1);
const SEED_COUNT = environmentNumber('PROMISE_SEEDS', DEFAULT_SEED_COUNT);
const SEEDS = Array.from({ length: SEED_COUNT }, (_, index) => FIRST_SEED + index);
const EVENTS = ['synced', 'unchanged', 'kept', 'conflict', 'rejected', 'failed', 'cancelled', 'waited', 'reverted'];

describe("a hand edit survives until a person or the file changes it, other keys get the file's value, and a plan predicts its sync", () => {
  const counts = new Map<string, number>();

  it.for(SEEDS)('holds in the sequence of seed %i', async (seed) => {
    const model = new SyncModel(seed, counts);
    const failure = await model.run().catch(String);
    expect(failure, model.log.slice(-12).join('\n')).toBeUndefined();
  });

  if (SEED_COUNT >= DEFAULT_SEED_COUNT)
    it('has met every kind of job', () => {
      expect(EVENTS.filter((event) => !counts.has(event))).toEqual([]);
    });
});
