import { describe, expect, it } from 'vitest';
import type { RolloutCounts } from '../../simulator/fleet/rollout-ledger.js';
import { reportOf, simulate } from '../../simulator/index.js';

/** Together they reach every outcome. If a change of timing loses one, add a seed that reaches it. */
const SEEDS = [2, 3, 5, 10, 11, 13, 22, 24, 27];
const OUTCOMES: Readonly<Record<keyof RolloutCounts, true>> = {
  promoted: true,
  rejected: true,
  applyFailed: true,
  unhealthy: true,
  silent: true,
  sessionExpired: true,
  instancesLeft: true,
  overwritten: true,
  schemaChanged: true,
  lockLost: true,
  operator: true,
  warning: true,
  authorRevoked: true,
  replacedCanary: true,
  renewedCanary: true,
  extraStage: true,
  planAccepted: true,
  planRejected: true,
  leaderChange: true,
  survivedLeaderChange: true,
};

describe('simulated roll-outs under faults of nodes and instances', () => {
  it('keep every invariant, and reach promotions, plans, every cause of an abort and changes of leader', async () => {
    const missing = new Set(Object.keys(OUTCOMES));
    for (const seed of SEEDS) {
      const result = await simulate({ seed, seconds: 20, profile: 'fleet' });
      if (result.violation !== null) expect.fail(reportOf(result));
      for (const outcome of Object.keys(result.rollouts)) missing.delete(outcome);
    }
    expect([...missing]).toEqual([]);
  });
});
