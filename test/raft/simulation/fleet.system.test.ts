import { describe, expect, it } from 'vitest';
import type { RolloutCounts } from '../../simulator/fleet/rollout-ledger.js';
import { reportOf, simulate } from '../../simulator/index.js';

/** Together they reach every outcome. If a change of timing loses one, add a seed that reaches it. */
const SEEDS = [2, 3, 4, 5, 10, 11, 13, 22, 24, 27];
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
  const runs = new Map<number, ReturnType<typeof simulate>>();
  function runOf(seed: number) {
    const run = runs.get(seed) ?? simulate({ seed, seconds: 20, profile: 'fleet' });
    runs.set(seed, run);
    return run;
  }

  it.each(SEEDS)('keep every invariant, seed %i', async (seed) => {
    const result = await runOf(seed);
    if (result.violation !== null) expect.fail(reportOf(result));
  });

  it('reach promotions, plans, every cause of an abort and changes of leader', async () => {
    const missing = new Set(Object.keys(OUTCOMES));
    for (const seed of SEEDS) for (const outcome of Object.keys((await runOf(seed)).rollouts)) missing.delete(outcome);
    expect([...missing]).toEqual([]);
  });
});
