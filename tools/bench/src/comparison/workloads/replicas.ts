import { setTimeout as sleep } from 'node:timers/promises';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import type { Client, Cluster } from '../../peers/system.js';
import { CpuMeter } from '../cpu-meter.js';
import { samplesOf } from '../quantity.js';
import { WORKLOAD_NAMES, type Following } from '../workload-names.js';
import type { Trial, Workload } from '../workload.js';
import { ReplicaFleet } from './replica-fleet.js';
import { sendSteadily } from './steady-sender.js';

const CHANGE_INTERVAL_MS = 300;
/** Each half has four periods of renewals, and so many changes that their CPU outweighs the noise of the rest. */
const TURN_MS = 24_000;
const LOCK_PAIRS_PER_SECOND = 20;
/** The warm-up has as many deliveries with any number of replicas. */
const WARM_UP_DELIVERIES = 20_000;

/** A turn is idle for its first half, and changes the value in the other. */
const replicas = (
  count: number,
  following: Following,
  title = WORKLOAD_NAMES.replicas(count, following),
): Workload => ({
  name: `replicas${count}`,
  title,
  stage: 'replicas',
  needs: ['watch'],
  systems: following === 'setting' ? ['latchkey', 'etcd', 'zookeeper'] : ['latchkey'],
  isOptional: true,
  turnMs: TURN_MS,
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
      return samplesOf(title, {
        lastReplicaMs: summarize(delaysMs).p50,
        changeCpuMs: Math.max(0, busy.cpuMs - idleShare * busy.elapsedMs) / changes,
        cpuPercent: idleShare * 100,
      });
    };
    // The first idle seconds still collect and compile what the fleet's start has left.
    await turn((TURN_MS / 2) * settings.timeScale);
    return { turn, close: () => fleet.close() };
  },
});

const quietFleet = replicas(1_000, 'setting', WORKLOAD_NAMES.busyReplicas);

const busyReplicas: Workload = {
  ...quietFleet,
  needs: ['watch', 'lock'],
  start: async (context) => {
    const trial = await quietFleet.start(context);
    const turn: Trial['turn'] = (durationMs) => besideLocks(context.client, () => trial.turn(durationMs));
    await turn((TURN_MS / 3) * context.settings.timeScale);
    return { ...trial, turn };
  },
};

/** The large fleet comes first, because the start of a new cluster would hide the cost of the small one. */
export const REPLICA_WORKLOADS: readonly Workload[] = [
  ...[1_000, 100].flatMap((count) => [replicas(count, 'setting'), replicas(count, 'key')]),
  busyReplicas,
];

async function besideLocks<Result>(client: Client, work: () => Promise<Result>): Promise<Result> {
  const names = Array.from({ length: LOCK_PAIRS_PER_SECOND }, (_, at) => `beside/${at}`);
  await client.prepareLocks(names);
  let isOver = false;
  const pair = async (number: number): Promise<unknown> =>
    (await client.acquire(names[number % names.length] ?? '')).release();
  const [result, { failed }] = await Promise.all([
    work().finally(() => (isOver = true)),
    sendSteadily({ perSecond: LOCK_PAIRS_PER_SECOND, shouldStop: () => isOver }, pair),
  ]);
  if (failed > 0) throw new Error(`${failed} lock pairs failed`);
  return result;
}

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
