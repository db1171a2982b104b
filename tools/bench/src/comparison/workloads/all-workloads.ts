import type { System } from '../../peers/system.js';
import type { Contest } from '../run-comparison.js';
import type { Workload } from '../workload.js';
import { contendedLock } from './contended-lock.js';
import { everydayLock } from './everyday-lock.js';
import { clusterWarmUp, FLEET_WORKLOADS, HTTP_WORKLOADS } from './fleet-workloads.js';
import { idleCost, idleSessions } from './idle-cost.js';
import { largeTakeover, LEADER_LOSS_WORKLOADS } from './leader-loss.js';
import { GROWTH_WORKLOADS, heaviestLoad, LOAD_WORKLOADS } from './load-workloads.js';
import { REPLICA_WORKLOADS } from './replicas.js';
import { restart } from './restart.js';
import { restedMemory } from './rested-memory.js';
import { WATCH_WORKLOADS } from './watch-fan-out.js';

/** In the order in which they run. The contended lock follows the heaviest load, whose write-back can stall it. */
export const ALL_WORKLOADS: readonly Workload[] = [
  everydayLock,
  idleCost,
  clusterWarmUp,
  ...LOAD_WORKLOADS,
  ...FLEET_WORKLOADS,
  heaviestLoad,
  contendedLock,
  ...HTTP_WORKLOADS,
  ...WATCH_WORKLOADS,
  ...LEADER_LOSS_WORKLOADS,
  ...REPLICA_WORKLOADS,
  restedMemory,
  idleSessions,
  ...GROWTH_WORKLOADS,
  largeTakeover,
  restart,
];

/** The names that `--only` takes. */
export const WORKLOAD_CHOICES: readonly string[] = [
  ...new Set(ALL_WORKLOADS.filter((workload) => workload !== clusterWarmUp).map(({ name }) => name)),
];

type Selection = {
  readonly systems: readonly Pick<System, 'name' | 'abilities'>[];
  /** Names or titles. */
  readonly only: readonly string[] | null;
  readonly all: boolean;
};

export function selectContests({ systems, only, all }: Selection): readonly Contest[] {
  const chosen = ALL_WORKLOADS.filter(
    ({ name, title, isOptional }) =>
      only?.some((each) => each === name || each === title) ?? (all || isOptional !== true),
  );
  if (chosen.some(({ stage, warmUpWindowMs }) => stage === 'load' && warmUpWindowMs !== undefined))
    chosen.push(clusterWarmUp);
  return ALL_WORKLOADS.filter((workload) => chosen.includes(workload)).map((workload) => ({
    workload,
    systems: systems
      .filter(({ abilities }) => workload.needs.every((ability) => abilities.includes(ability)))
      .map(({ name }) => name)
      .filter((name) => all || (workload.systems?.includes(name) ?? true)),
  }));
}
