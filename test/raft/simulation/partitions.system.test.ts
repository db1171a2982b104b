import { describe, expect, it } from 'vitest';
import { simulate } from '../../simulator/index.js';
import { reach, UNTIL_HUNG } from './reach.js';
import { SERIES } from './series.js';

const EVENTS = [
  ...['crash', 'close', 'rejoin', 'hang', 'cut off', 'forced release', 'new names'].map((what) => `member ${what}`),
  'deploy',
  'rollback',
  'random assignment',
  'handler throws',
  'save fails',
  'client session lost',
];

describe('simulated partitions', UNTIL_HUNG, () => {
  it('keep every invariant through each kind of fault, and settle afterwards', async () => {
    await reach([SERIES.partitions], EVENTS, 3);
  });

  it('give the same trace for the same seed', async () => {
    const options = { seed: 2, seconds: 10, profile: 'partitions' } as const;
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });
});
