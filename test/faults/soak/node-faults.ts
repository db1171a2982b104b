import type { ProcessCluster } from '../cluster/process-cluster.js';
import { describeFault, strike, type Fault } from '../rounds/fault.js';
import type { Faults } from './faults.js';
import type { Tally } from './tally.js';

/** What only a leader keeps shows best in a node that is never restarted. */
const SPARED = 'n1';

/** Kills a node of three, or its Postgres. */
export function nodeFaults(cluster: ProcessCluster, tally: Tally, minutes: number): Faults {
  const makeLeader = async (to: string): Promise<void> => {
    await cluster
      .call(to, '/v1/leadership/transfer', { to })
      .catch((error: unknown) => tally.failed('transfer', error));
  };
  return {
    kinds: ['kill'],
    intervalMs: Math.min(7, minutes / 4) * 60_000,
    isCalm: () => false,
    strike: async (round, announce) => {
      // The periods differ, so each victim meets each kind of kill as leader and as follower.
      const id = round % 2 === 0 ? 'n2' : 'n3';
      const fault: Fault = { kind: round % 3 === 1 ? 'postgres' : 'node', id, afterMs: 2_000, downMs: 3_000 };
      if (round % 4 === 0 || round % 4 === 3) await makeLeader(id);
      announce(`kill of ${describeFault(fault)} (${(await cluster.leader()) === id ? 'leader' : 'follower'})`);
      await strike(cluster, fault);
      await cluster.ready(id);
      return 'kill';
    },
    settle: async (leader) => {
      if (leader !== SPARED) await makeLeader(SPARED);
    },
  };
}
