import { setTimeout as sleep } from 'node:timers/promises';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import type { Cluster } from '../../peers/system.js';
import { CpuMeter } from '../cpu-meter.js';
import { samplesOf } from '../quantity.js';
import { WORKLOAD_NAMES, type Following } from '../workload-names.js';
import type { Trial, Workload } from '../workload.js';
import { ReplicaFleet } from './replica-fleet.js';

const CHANGE_INTERVAL_MS = 700;
/** The warm-up has as many deliveries with any number of replicas. */
const WARM_UP_DELIVERIES = 20_000;

/** A turn is idle for its first half, and changes the value in the other. */
const replicas = (count: number, following: Following): Workload => ({
  name: `replicas${count}`,
  title: WORKLOAD_NAMES.replicas(count, following),
  stage: 'replicas',
  needs: ['watch'],
  systems: following === 'setting' ? ['latchkey', 'etcd', 'zookeeper'] : ['latchkey'],
  isOptional: true,
  turnMs: 20 * CHANGE_INTERVAL_MS,
  maxRounds: 3,
  start: async ({ cluster, client, settings }) => {
    const fleet = await ReplicaFleet.open(cluster, client, count, following);
    for (let sent = 0; sent < WARM_UP_DELIVERIES * settings.timeScale; sent += count) await fleet.change();
    const turn: Trial['turn'] = async (durationMs) => {
      const startMs = performance.now();
      const changes = Math.ceil(durationMs / 2 / CHANGE_INTERVAL_MS);
      const sleepUntil = (interval: number): Promise<void> =>
        sleep(Math.max(0, startMs + interval * CHANGE_INTERVAL_MS - performance.now()));
      const idle = await cpuDuring(cluster, () => sleepUntil(changes));
      const delaysMs: number[] = [];
      const busy = await cpuDuring(cluster, async () => {
        while (delaysMs.length < changes) {
          delaysMs.push(await fleet.change());
          await sleepUntil(changes + delaysMs.length);
        }
      });
      const idleShare = idle.cpuMs / idle.elapsedMs;
      return samplesOf(WORKLOAD_NAMES.replicas(count, following), {
        lastReplicaMs: summarize(delaysMs).p50,
        changeCpuMs: Math.max(0, busy.cpuMs - idleShare * busy.elapsedMs) / changes,
        cpuPercent: idleShare * 100,
      });
    };
    return { turn, close: () => fleet.close() };
  },
});

/** The large fleet comes first, because the start of a new cluster would hide the cost of the small one. */
export const REPLICA_WORKLOADS: readonly Workload[] = [1_000, 100].flatMap((count) => [
  replicas(count, 'setting'),
  replicas(count, 'key'),
]);

async function cpuDuring(
  cluster: Cluster,
  work: () => Promise<void>,
): Promise<{ readonly cpuMs: number; readonly elapsedMs: number }> {
  const meter = await CpuMeter.start(cluster);
  const startMs = performance.now();
  await work();
  const { serverSeconds } = await meter.stop();
  return { cpuMs: serverSeconds * 1_000, elapsedMs: performance.now() - startMs };
}
