import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_SESSION_TTL_MS } from '../../../../../apps/sdk/src/connect-options.js';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { samplesOf } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import type { Trial, Workload } from '../workload.js';
import { openMany } from './crowd.js';
import { ReplicaFleet } from './replica-fleet.js';

const REPLICAS = 1_000;

/** Kills the leader under replicas that each hold a lock and follow a setting, and changes the setting at once. */
export const replicaOutage: Workload = {
  name: 'outage',
  title: WORKLOAD_NAMES.replicaOutage,
  stage: 'outage',
  needs: ['leader', 'lock', 'settings'],
  systems: ['latchkey', 'one-postgres'],
  isOptional: true,
  maxRounds: 3,
  start: async ({ cluster }) => {
    const writer = await cluster.connect('failover');
    const fleet = await ReplicaFleet.open(cluster, writer, REPLICAS, 'setting');
    const locks = await openMany(REPLICAS, async (position) => fleet.replicas[position]?.acquire(`own/${position}`));
    const turn: Trial['turn'] = async () => {
      const leader = await cluster.settledLeader();
      await fleet.change();
      const killedMs = performance.now();
      process.kill(leader.pid, 'SIGKILL');
      await fleet.change();
      await waitFor('fresh settings', () => fleet.replicas.every(({ settings }) => settings?.isFresh()) || null);
      const lastReplicaMs = performance.now() - killedMs;
      await cluster.revive();
      // By then, a client that could not renew its session has given up its lock.
      await sleep(Math.max(0, killedMs + DEFAULT_SESSION_TTL_MS - performance.now()));
      const lostLocks = locks.filter((lock) => lock?.signal?.aborted !== false).length;
      if (lostLocks > 0) throw new Error(`${lostLocks} of ${REPLICAS} locks were lost`);
      return samplesOf(WORKLOAD_NAMES.replicaOutage, { lastReplicaMs });
    };
    return { turn, close: () => Promise.all([fleet.close(), writer.close()]) };
  },
};
