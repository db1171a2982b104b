import { describe, it } from 'vitest';
import { environmentNumber } from '../../support/environment-number.js';
import { expectInvariantsKept } from './run-simulator.js';

/** After the seeds of the gate. */
const first = environmentNumber('SIMULATION_FIRST_SEED', 21);
const count = environmentNumber('SIMULATION_SEEDS', 30);

describe('simulated clusters under faults by seed', { timeout: count * 300_000 }, () => {
  it.for([
    { profile: 'swarm', first, count, seconds: 60 },
    { profile: 'stores', first, count: Math.ceil(count / 2), seconds: 60 },
    { profile: 'secure', first, count: 2, seconds: 60 },
    { profile: 'sole', first, count: 8, seconds: 20 },
    { profile: 'duplicates', first, count: 8, seconds: 20 },
    { profile: 'fleet', first, count: 10, seconds: 20 },
    { profile: 'partitions', first, count: 4, seconds: 30 },
    { profile: 'jobs', first, count: 2, seconds: 200 },
    { profile: 'standbys', first, count: 20, seconds: 100 },
    // These two once failed.
    { profile: 'secure', first: 74_300_625, count: 1, seconds: 60 },
    { profile: 'jobs', first: 920_507, count: 1, seconds: 200 },
  ])('keep every invariant in the profile $profile, from seed $first', (sweep, { signal }) =>
    expectInvariantsKept(sweep, signal),
  );
});
