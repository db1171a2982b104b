import { waitFor } from '../../../../../test/support/wait-for.js';
import type { Cluster } from '../../peers/system.js';
import { within } from '../../peers/within.js';
import type { KeySpace } from '../bench-data.js';
import { measureMemory } from '../cpu-meter.js';
import { samplesOf, type Sample } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import { LATCHKEY_SYSTEMS, type Workload } from '../workload.js';
import { fill } from './load-trial.js';

const READ_LIMIT_MS = 60_000;
const ATTEMPT_LIMIT_MS = 5_000;

/** From starting all members until all serve and a client has read the last key. The cluster is down between its turns. */
export const restart: Workload = {
  name: 'restart',
  title: 'restart',
  stage: 'large',
  needs: ['kv'],
  systems: [...LATCHKEY_SYSTEMS, 'lease-table', 'etcd'],
  maxRounds: 3,
  start: async ({ cluster, client, keys }) => {
    await fill({ client, keys });
    await client.close();
    await cluster.halt();
    return { turn: () => measureRestart(cluster, keys) };
  },
};

async function measureRestart(cluster: Cluster, keys: KeySpace): Promise<readonly Sample[]> {
  const title = WORKLOAD_NAMES.restart(keys.count);
  const startMs = performance.now();
  await cluster.revive();
  // A client that connected earlier would add its reconnection delay.
  await cluster.settledLeader();
  await waitFor('a read after the restart', () => readLast(cluster, keys), READ_LIMIT_MS);
  const restartMs = performance.now() - startMs;
  const memory = await measureMemory(cluster, title);
  await cluster.halt();
  return [...samplesOf(title, { restartMs }), ...memory];
}

async function readLast(cluster: Cluster, keys: KeySpace): Promise<true> {
  const client = await cluster.connect('failover');
  try {
    const position = keys.count - 1;
    keys.check(position, await within('a read', ATTEMPT_LIMIT_MS, client.get(keys.keyAt(position))));
    return true;
  } finally {
    void client.close().catch(() => undefined);
  }
}
