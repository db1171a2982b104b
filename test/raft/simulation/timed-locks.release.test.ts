import { expect, it } from 'vitest';
import { runSimulator } from './run-simulator.js';

const WORKLOAD = '--jobs 1 --stop --including timedLocks,clientDuplicate,shortTimeout';
const TAKEOVERS = `--profile standbys --seeds 1..12 --seconds 60 ${WORKLOAD}`;

it.for([
  ['failovers', `--profile swarm --seeds 21..32 --seconds 15 --without burst ${WORKLOAD}`],
  ['lost stores, with authentication', `--profile secure --seeds 41..46 --seconds 15 --without burst ${WORKLOAD}`],
  ['takeovers', TAKEOVERS],
] as const)('timed locks keep their laws through %s', async ([, sweep], { signal }) => {
  const { stdout, stderr } = await runSimulator(sweep, signal);
  expect(stdout + stderr).toContain('failed: none');
});
