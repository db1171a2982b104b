import { FULL_SETTINGS } from './comparison-settings.js';
import type { Goal } from './goal-outcomes.js';
import { LOAD_OPERATIONS, WORKLOAD_NAMES as NAMES } from './workload-names.js';

/** NATS acknowledges before fsync and redlock does not replicate, so no goal refers to them. */
const DURABLE_PEERS = ['etcd', 'zookeeper'] as const;
const SESSIONS = NAMES.sessions(FULL_SETTINGS.sessions);

const rate = (workload: string, limit: number): Goal => ({
  workload,
  quantity: 'perSecond',
  limit,
  peers: DURABLE_PEERS,
});

export const TARGETS: readonly Goal[] = [
  rate(NAMES.fleet('lock and unlock', 64), 2.5),
  rate(NAMES.fleet('put', 64), 2.5),
  ...LOAD_OPERATIONS.map((operation): Goal => ({
    workload: NAMES.fleet(operation, 640),
    quantity: 'perSecond',
    limit: 0.8,
    ofWorkload: NAMES.fleet(operation, 64),
  })),
  { workload: SESSIONS, quantity: 'lostSessions', limit: 0, isWorstRound: true },
  { workload: SESSIONS, quantity: 'cpuPercent', limit: 50 },
  { workload: NAMES.reader, quantity: 'clientMiB', limit: 3 },
  { workload: NAMES.reader, quantity: 'connectMs', limit: 0.3, ofWorkload: NAMES.baselineReader },
  { workload: NAMES.contended, quantity: 'perSecond', limit: 1.1, peers: ['zookeeper'] },
  { workload: NAMES.contended, quantity: 'oldestPercent', limit: 100, isWorstRound: true },
  { workload: NAMES.contended, quantity: 'longestWaitMs', limit: 1.5, peers: ['zookeeper'], isWorstRound: true },
  { workload: NAMES.memory, quantity: 'memoryMiB', limit: 1.5, peers: ['etcd'] },
  { workload: NAMES.restart(FULL_SETTINGS.largeKeys), quantity: 'restartMs', limit: 1, peers: ['etcd'] },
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
