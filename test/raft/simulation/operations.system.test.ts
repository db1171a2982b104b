import { describe, expect, it } from 'vitest';
import { OPERATIONS } from '@latchkey/contracts';
import { reportOf, simulate } from '../../simulator/index.js';
import { reach } from './reach.js';

/** The test stops at the first seed by which every operation was used. */
const MAX_SEEDS = 8;

describe('the simulated workload', () => {
  it('checks a successful response to every operation of the client wire', async () => {
    const unused = new Set([...Object.keys(OPERATIONS), 'idempotencyKey']);
    // It becomes a put, delete, txn or configChange, which the workload has.
    unused.delete('configSet');
    for (let seed = 1; seed <= MAX_SEEDS && unused.size > 0; seed += 1) {
      const result = await simulate({ seed, seconds: 10, profile: 'calm', including: ['compaction', 'timedLocks'] });
      if (result.violation !== null) expect.fail(reportOf(result));
      for (const operation of Object.keys(result.checkedOperations)) unused.delete(operation);
    }
    expect([...unused], 'operations without a scenario in test/simulator/scenarios').toEqual([]);
  });

  it('checks revocations under faults, with authentication on', async () => {
    let revocations = 0;
    for (let seed = 1; seed <= MAX_SEEDS && revocations < 10; seed += 1) {
      const result = await simulate({ seed, seconds: 10, profile: 'secure' });
      if (result.violation !== null) expect.fail(reportOf(result));
      revocations += result.checkedOperations.revocation ?? 0;
    }
    expect(revocations).toBeGreaterThanOrEqual(10);
  });

  it('sends large values over narrow links', () =>
    reach([{ profile: 'calm', seconds: 5, including: ['narrowLinks'] }], ['large value written']));

  it.for([2, 3, 4])('keeps every guarantee when entries take several turns to apply, seed %i', async (seed) => {
    const including = ['tinySteps', 'slowNode', 'smallCheckpoints', 'compaction', 'writeError', 'isolate'] as const;
    const result = await simulate({ seed, seconds: 8, profile: 'secure', including });
    if (result.violation !== null) expect.fail(reportOf(result));
    expect(result.checkedOperations.put).toBeGreaterThan(0);
  });
});
