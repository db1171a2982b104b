import type { Quantity } from '../comparison/quantity.js';
import type { ResultFile } from '../comparison/report/result-json.js';
import { WORKLOAD_NAMES } from '../comparison/workload-names.js';
import { ROUND_KEYS } from '../comparison/workloads/leader-loss.js';

export const DATA_FILE = 'docs/reference/benchmarks/results.json';
export const LARGE_KEYS = 700_000;

export type Origin = { readonly version: string; readonly commit: string; readonly command: string };

/** The content of `DATA_FILE`. Each run records its machine and its settings. */
export type PublishedData = Origin & {
  readonly hasJemalloc: boolean;
  readonly loopback: ResultFile;
  readonly delayed: ResultFile;
  /** Can be measured without the rest. */
  readonly replicas: Origin & { readonly run: ResultFile };
};

export type Figure = readonly [label: string, workload: string, quantity: Quantity];

const { load, fleet, contended, leaderKilled, largeTakeover, idle, loaded, rested, replicas, busyReplicas } =
  WORKLOAD_NAMES;

const keysText = (count: number): string => `${count.toLocaleString('en-US')} keys`;

const LOCK_RATE: Figure = ['Lock pairs a second, 64 clients', fleet('lock and unlock', 64), 'perSecond'];
const LOCK_TIME: Figure = ['One lock pair, median', load('lock and unlock', 1), 'p50Ms'];
const HANDOFFS: Figure = ['Handoffs a second, 32 waiters', contended, 'perSecond'];
const PAUSE: Figure = [`Pause of writes, leader killed, ${keysText(ROUND_KEYS)}`, leaderKilled, 'gapMs'];
const MEMORY: Figure = ['Memory of all servers after 150,000 puts', loaded, 'memoryMiB'];

export const CHANGE: Figure = ['A change reaches 1,000 replicas', replicas(1_000, 'setting'), 'lastReplicaMs'];

const replicaFigures = (label: string, workload: string, without = 'at idle'): readonly Figure[] => [
  [label, workload, 'lastReplicaMs'],
  ["… servers' CPU for it", workload, 'changeCpuMs'],
  [`… servers' CPU ${without}, of one core`, workload, 'cpuPercent'],
];

/** The rows of each table. `publish` runs only the workloads that they need. */
export const TABLES = {
  headline: [LOCK_RATE, LOCK_TIME, PAUSE, MEMORY],
  loopback: [
    LOCK_TIME,
    LOCK_RATE,
    ['Puts a second, 64 clients', fleet('put', 64), 'perSecond'],
    ['Gets a second, 64 clients', fleet('get', 64), 'perSecond'],
    ['Puts a second, one client with 512 in flight', load('put', 512), 'perSecond'],
    HANDOFFS,
    ['… to the oldest waiter', contended, 'oldestPercent'],
    PAUSE,
    ['… failed writes', leaderKilled, 'failedWrites'],
    [`… pause with ${keysText(LARGE_KEYS)}`, largeTakeover, 'gapMs'],
    ['Idle CPU, of one core', idle, 'cpuPercent'],
    MEMORY,
    ['… 75 s later', rested, 'memoryMiB'],
    ['… when new and idle', idle, 'memoryMiB'],
  ],
  delayed: [LOCK_TIME, HANDOFFS],
  replicas: [
    ...replicaFigures('A change reaches 100 replicas', replicas(100, 'setting')),
    ...replicaFigures(CHANGE[0], CHANGE[1]),
    ...replicaFigures('The same beside 20 lock pairs a second', busyReplicas, 'without changes'),
  ],
} as const satisfies Record<string, readonly Figure[]>;
