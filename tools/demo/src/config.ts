/** Everything that can be turned in the demo, in one place. */
export const DEMO = {
  dataDirectory: '.latchkey/demo',
  /** Unless ports are given, the demo looks for free ports from here on, far from those of `npm start`. */
  firstPort: 27_301,
  nodes: 3,
  workers: 4,
  /** Short, so that a stopped worker's lock becomes free while one watches. */
  sessionTtlMs: 2_500,
  /** How long the worker that holds a lock is stopped at least: longer than the TTL. */
  stoppedMs: 3_500,
  /** The config key `workers/batchSize` before and after the change. */
  firstBatchSize: 4,
  secondBatchSize: 12,
  /** It would stop all work. The workers' validator refuses it. */
  badBatchSize: 0,
  partitions: 12,
  /** Short, so that a new worker gets its share while one watches. */
  settleMs: 1_000,
  /** The orders arrive in this many parts, one for each event, so that every event meets work on any machine. */
  waves: 5,
  probeIntervalMs: 10,
  /** A run that takes longer than this is given up as stuck. */
  limitMs: 120_000,
} as const;

/** The input of `makeOrders`. */
export const ORDERS = { seed: 20_260_117, count: 3_000, minHandlingMs: 20, maxHandlingMs: 60 } as const;

export const CONFIG_NAMESPACE = 'workers';
export const CONFIG_KEY = 'batchSize';
export const GROUP = 'orders';
