import { FULL_SETTINGS } from './comparison-settings.js';
import type { Goal } from './goal-outcomes.js';
import { LATCHKEY_SYSTEMS } from './workload.js';
import { WORKLOAD_NAMES as NAMES } from './workload-names.js';

/** NATS acknowledges before fsync and redlock does not replicate, so no goal refers to them. */
const DURABLE_PEERS = ['etcd', 'zookeeper'] as const;
const SESSIONS = NAMES.sessions(FULL_SETTINGS.sessions);

const rate = (workload: string, limit: number): Goal => ({
  workload,
  quantity: 'perSecond',
  limit,
  peers: DURABLE_PEERS,
});
const embedded = (goal: Goal): Goal => ({ ...goal, system: 'embedded' });
const onBothStores = (goal: Goal): readonly Goal[] => LATCHKEY_SYSTEMS.map((system) => ({ ...goal, system }));

export const TARGETS: readonly Goal[] = [
  embedded(rate(NAMES.load('lock and unlock', 1), 1.1)),
  embedded(rate(NAMES.load('put', 1), 1)),
  rate(NAMES.load('lock and unlock', 1), 0.71),
  rate(NAMES.load('put', 1), 0.62),
  ...(['lock and unlock', 'put'] as const).flatMap((operation) => [
    rate(NAMES.fleet(operation, 64), 1.25),
    embedded(rate(NAMES.fleet(operation, 64), 1.4)),
  ]),
  embedded(rate(NAMES.contended, 1.4)),
  ...onBothStores({ workload: NAMES.contended, quantity: 'oldestPercent', limit: 100, isWorstRound: true }),
  { workload: NAMES.rested, quantity: 'memoryMiB', limit: 1.7, peers: ['etcd'] },
  embedded({ workload: NAMES.rested, quantity: 'memoryMiB', limit: 1.3, peers: ['etcd'] }),
  ...onBothStores({ workload: SESSIONS, quantity: 'lostSessions', limit: 0, isWorstRound: true }),
  ...onBothStores({ workload: SESSIONS, quantity: 'cpuPercent', limit: 40 }),
  ...onBothStores({
    workload: NAMES.restart(FULL_SETTINGS.largeKeys),
    quantity: 'restartMs',
    limit: 1,
    peers: ['etcd'],
  }),
  { workload: NAMES.reader, quantity: 'clientMiB', limit: 3 },
  { workload: NAMES.reader, quantity: 'connectMs', limit: 0.3, ofWorkload: NAMES.baselineReader },
];

/** The ratios that 0.1.0 reached. They are to be kept within noise, for which the limits make no allowance. */
export const LEADS: readonly Goal[] = [
  rate(NAMES.load('put', 64), 3.1),
  rate(NAMES.load('put', 512), 4.8),
  rate(NAMES.load('get', 64), 9.5),
  rate(NAMES.load('lock and unlock', 64), 5.3),
  { workload: NAMES.load('put', 1), quantity: 'p50Ms', limit: 1, peers: ['etcd'] },
  { workload: NAMES.load('put', 1), quantity: 'p50Ms', limit: 1.6, peers: ['zookeeper'] },
  { workload: NAMES.leaderKilled, quantity: 'gapMs', limit: 1 / 8, peers: ['zookeeper'] },
  { workload: NAMES.leaderKilled, quantity: 'gapMs', limit: 1 / 30, peers: ['etcd'] },
  { workload: NAMES.leaderKilled, quantity: 'failedWrites', limit: 0, isWorstRound: true },
];
