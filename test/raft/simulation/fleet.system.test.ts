import { it } from 'vitest';
import type { RolloutCounts } from '../../simulator/fleet/rollout-ledger.js';
import { reach, UNTIL_HUNG } from './reach.js';
import { SERIES } from './series.js';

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

it(
  'simulated roll-outs keep every invariant through promotions, plans, each cause of an abort and changes of leader',
  UNTIL_HUNG,
  async () => {
    await reach([SERIES.fleet], Object.keys(OUTCOMES), 5);
  },
);
