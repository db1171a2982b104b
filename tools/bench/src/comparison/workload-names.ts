/** The name of each workload in the results. */
export const WORKLOAD_NAMES = {
  load: (operation: LoadOperation, inFlight: number) => `${operation}, one client, ${inFlight} in flight`,
  everyday: 'lock and unlock, ten per second, new cluster',
  contended: 'one lock, 32 waiters',
  watch: (watchers: number, connections: WatchConnections) =>
    `${watchers.toLocaleString('en-US')} watchers, ${connections === 'own' ? 'a connection each' : 'one connection'}`,
  watchCeiling: '100 watchers, most events',
  replicas: (count: number, following: Following) => `${count.toLocaleString('en-US')} replicas follow a ${following}`,
  busyReplicas: '1,000 replicas follow a setting, beside 20 lock pairs a second',
  leaderKilled: 'leader killed under 100 puts/s',
  leaderHung: 'leader hung under 100 puts/s',
  largeTakeover: 'leader killed under 100 puts/s, large key space',
  growth: (operation: LoadOperation) => `${operation}, 64 in flight, large key space`,
  fleet: (operation: LoadOperation, clients: number) => `${operation}, ${clients} clients`,
  http: (operation: LoadOperation) => `HTTP ${operation}, 64 clients`,
  sessions: (count: number) => `${count.toLocaleString('en-US')} idle sessions`,
  restart: (keys: number) => `restart with ${keys.toLocaleString('en-US')} keys`,
  idle: 'idle',
  loaded: 'right after 15 puts on each key',
  rested: 'at rest, after 15 puts on each key',
} as const;

export const LOAD_OPERATIONS = ['put', 'get', 'lock and unlock'] as const;
export type LoadOperation = (typeof LOAD_OPERATIONS)[number];
export const ABILITY_OF = { put: 'kv', get: 'kv', 'lock and unlock': 'lock' } as const;
export type WatchConnections = 'own' | 'shared';
/** Latchkey follows a setting with `live`, and a key with `kv.watch`. Its peers have one watch for both. */
export type Following = 'setting' | 'key';
