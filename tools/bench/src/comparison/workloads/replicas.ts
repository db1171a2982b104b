import { setTimeout as sleep } from 'node:timers/promises';
import { summarize } from '../../../../../test/support/measuring/statistics.js';
import type { Client, Cluster } from '../../peers/system.js';
import { CpuMeter } from '../cpu-meter.js';
import { samplesOf } from '../quantity.js';
import { WORKLOAD_NAMES, type Following } from '../workload-names.js';
import type { Trial, Workload } from '../workload.js';
import { ReplicaFleet } from './replica-fleet.js';
import { sendSteadily } from './steady-sender.js';

/** The SDK renews its session this often, by default. Each phase of a turn lasts for whole periods. */
const PERIOD_MS = 10_000 / 3;
const LOCK_PAIRS_PER_SECOND = 20;
/** The warm-up has as many deliveries with any number of replicas. */
const WARM_UP_DELIVERIES = 20_000;

type Shape = {
  readonly count: number;
  /** Short enough that the changes cost more CPU than the rest. */
  readonly changeIntervalMs: number;
  /** Long enough that one full garbage collection is a small part of the changes' CPU. */
  readonly turnMs: number;
  /** How often a turn alternates between idle and busy, so that a drift in the machine's speed affects both alike. */
  readonly cycles: number;
  readonly hasLockTraffic?: boolean;
};

const LARGE: Shape = { count: 1_000, changeIntervalMs: 300, turnMs: 100_000, cycles: 1 };
const SMALL: Shape = { ...LARGE, count: 100, changeIntervalMs: 75 };
/** The lock traffic costs more than the changes, so these need many more samples. */
const BUSY: Shape = { ...LARGE, changeIntervalMs: 200, turnMs: 240_000, cycles: 6, hasLockTraffic: true };

const replicas = (
  shape: Shape,
  following: Following,
  title = WORKLOAD_NAMES.replicas(shape.count, following),
): Workload => ({
  name: `replicas${shape.count}`,
  title,
  stage: 'replicas',
  needs: shape.hasLockTraffic === true ? ['watch', 'lock'] : ['watch'],
  systems: following === 'setting' ? ['latchkey', 'etcd', 'zookeeper'] : ['latchkey'],
  isOptional: true,
  turnMs: shape.turnMs,
  maxRounds: 3,
  start: async ({ cluster, client, settings }) => {
    const fleet = await ReplicaFleet.open(cluster, client, shape.count, following);
    for (let sent = 0; sent < WARM_UP_DELIVERIES * settings.timeScale; sent += shape.count) await fleet.change();
    const turn: Trial['turn'] = async (durationMs) => {
      const measure = (): Promise<Figures> => measureTurn(cluster, fleet, shape, durationMs);
      return samplesOf(title, await (shape.hasLockTraffic === true ? besideLocks(client, measure) : measure()));
    };
    // The first idle seconds still collect and compile what the fleet's start has left.
    await turn((shape.turnMs / 2) * settings.timeScale);
    return { turn, close: () => fleet.close() };
  },
});

/** The large fleet comes first, because the start of a new cluster would hide the cost of the small one. */
export const REPLICA_WORKLOADS: readonly Workload[] = [
  ...[LARGE, SMALL].flatMap((shape) => [replicas(shape, 'setting'), replicas(shape, 'key')]),
  replicas(BUSY, 'setting', WORKLOAD_NAMES.busyReplicas),
];

type Usage = { readonly cpuMs: number; readonly elapsedMs: number };
type Figures = Readonly<Record<'lastReplicaMs' | 'changeCpuMs' | 'cpuPercent', number>>;

/** A turn is idle for half of its time, and changes the value in the other half. */
async function measureTurn(cluster: Cluster, fleet: ReplicaFleet, shape: Shape, durationMs: number): Promise<Figures> {
  const { cycles } = shape;
  const periodMs = (PERIOD_MS * durationMs) / shape.turnMs;
  const phaseMs = durationMs / 2 / cycles;
  const changesPerCycle = Math.ceil((phaseMs - periodMs) / shape.changeIntervalMs);
  const delaysMs: number[] = [];
  const sendChanges = async (): Promise<void> => {
    const startMs = performance.now();
    for (let sent = 1; sent <= changesPerCycle; sent += 1) {
      delaysMs.push(await fleet.change());
      await sleep(Math.max(0, startMs + sent * shape.changeIntervalMs - performance.now()));
    }
    // Acceptances travel with the next renewal. They are a cost of the changes, not of the next idle phase.
    await sleep(periodMs);
  };
  const idle: Usage[] = [];
  const busy: Usage[] = [];
  for (let cycle = 0; cycle < cycles; cycle += 1) {
    idle.push(await cpuDuring(cluster, () => sleep(phaseMs)));
    busy.push(await cpuDuring(cluster, sendChanges));
  }
  const idleShare = total(idle, 'cpuMs') / total(idle, 'elapsedMs');
  return {
    lastReplicaMs: summarize(delaysMs).p50,
    changeCpuMs: Math.max(0, total(busy, 'cpuMs') - idleShare * total(busy, 'elapsedMs')) / delaysMs.length,
    cpuPercent: idleShare * 100,
  };
}

const total = (phases: readonly Usage[], field: keyof Usage): number =>
  phases.reduce((sum, phase) => sum + phase[field], 0);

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

async function cpuDuring(cluster: Cluster, work: () => Promise<void>): Promise<Usage> {
  const meter = await CpuMeter.start(cluster);
  const startMs = performance.now();
  await work();
  const { serverSeconds } = await meter.stop();
  return { cpuMs: serverSeconds * 1_000, elapsedMs: performance.now() - startMs };
}
