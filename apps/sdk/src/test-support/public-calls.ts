// A valid sample of each public call. The types make a new method or option fail to compile until it has one.
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compare, connect, operation, type ConnectOptions, type Latchkey, type WatchStream } from '../index.js';
import { LatchkeyProvider, type LatchkeyProviderOptions } from '../openfeature/index.js';
import { kindOf } from '../options/kind-of.js';
import { subject, type Subject, type Use } from './call-subject.js';
import { ANY_JSON, type AnySample } from './wrong-values.js';

let count = 0;
const unique = (): string => `name-${(count += 1)}`;
const work = (): void => undefined;
const { signal } = new AbortController();
const logger = { warn: work, error: work };
const acquire: Use = (handle) => handle.acquire();
const opened: Use = (stream: WatchStream<unknown>) => stream.opened;
const first: Use = (iterator) => iterator.next();
const perform: Use = (built, { kv }) => kv.txn().then(built).commit();
const test: Use = (condition, { kv }) => kv.txn().if(condition).commit();

type Evident = NonNullable<AnySample['alsoTakes']>;
/** A number in a key means its digits. */
export const numberAsKey: Evident = (place, value) => place === 0 && Number.isFinite(value);

/** For an argument that may be left out. */
export const optionalKey: Evident = (place, value) => place === 0 && (value === undefined || Number.isFinite(value));
const optionalFirst: Evident = (place, value) => place === 0 && value === undefined;
export const namesFunction: Evident = (place, value) => place === 'names' && typeof value === 'function';

export const FILE: string = join(tmpdir(), `latchkey-${crypto.randomUUID()}.json`);
const RANGE = { prefix: 'a/' };
export const SCHEDULE = '0 3 * * *';
const TIMED = { ttlMs: 60_000 };
export const LOCK = { reentrant: true, lockDelayMs: 100, deadlockTimeoutMs: 1 };
const ACQUIRE = { waitMs: 1, signal, owner: ANY_JSON };
const HOLD = { ...ACQUIRE, maxHoldMs: 60_000 };
const CONSISTENCY = { consistency: 'serializable' } as const;
const READ = { ...CONSISTENCY, reveal: true, mask: true };
const WHO = { author: 'a', comment: 'b' };
const CHANGE = { ...WHO, strict: true, force: true, ifLockHeld: { name: 'a', fencingToken: 1 } };
const PLAN = { ...CHANGE, check: true, timeoutMs: 1_000 };
const REVIEW = { ...PLAN, dryRun: true, rollout: { stages: [] } };
const WRITES = [{ key: 'b', value: 2 }];
const WATCH = { reveal: true, mask: true, signal, onError: work };
const PUT = { lease: '0000000000000001', ifRevision: 0, previous: true };
const DELETE = { ifRevision: 0, previous: true };
export const PARTITIONS = {
  count: 2,
  names: ['a'],
  owner: ANY_JSON,
  settleMs: 1,
  max: 1,
  refreshMs: 100,
  workingAfterMs: 1_000,
  progressTimeoutMs: 60_000,
};
const RUNS = { catchUp: true, timeoutMs: 1_000, retry: { attempts: 2 }, compactHistory: true };
export const CRON = { ...RUNS, timeZone: 'UTC', disabled: false };
export const LIVE = {
  reveal: true,
  signal,
  validate: { '~standard': { validate: () => ({ value: {} }) } },
  apply: work,
  health: work,
  hookTimeoutMs: 1_000,
  report: false,
  lastKnownGoodFile: FILE,
  lastKnownGoodSecrets: true,
};
const enums = ['consistency'];

async function filledConfig(client: Latchkey) {
  const config = client.config(unique());
  await config.set('a', 1);
  return config;
}

export const SUBJECTS: Readonly<Record<string, Subject>> = {
  connect: subject(
    (_client, cluster) => ({
      connect: (options: Partial<ConnectOptions>) =>
        kindOf(options) === 'Object' ? cluster.connect(options) : Reflect.apply(connect, undefined, [options]),
    }),
    {
      connect: {
        args: [{}],
        alsoTakes: (place, value) => place === 'clientName' && value === null,
        options: {
          endpoints: ['n1'],
          token: 'a',
          idToken: () => 'a.b.c',
          tls: {},
          sessionTtlMs: 5_000,
          maxStallMs: 5_000,
          clientName: 'a',
          labels: {},
          requestTimeoutMs: 5_000,
          waitForCluster: false,
          signal,
          platform: { connect: () => Promise.reject(new Error('unused')) },
        },
      },
    },
    { connect: async (client: Promise<Latchkey>) => (await client).close() },
  ),
  Latchkey: subject(
    (client) => client,
    {
      lock: { args: ['a', {}], options: LOCK },
      rwLock: { args: ['a', {}], options: LOCK },
      semaphore: { args: ['a', { permits: 2 }], options: { ...LOCK, permits: 2 }, needs: ['permits'] },
      lockAll: { args: [['a', 'b'], {}], options: LOCK },
      timedLock: {
        args: [['a', 'b'], TIMED],
        options: TIMED,
        alsoTakes: (place, value) => place === 0 && typeof value === 'string',
        needs: ['ttlMs'],
      },
      listLocks: { args: ['a', {}], options: CONSISTENCY, enums, alsoTakes: optionalFirst },
      election: { args: ['a'], alsoTakes: numberAsKey },
      partitions: { args: ['a', { count: 2 }], options: { ...PARTITIONS, logger }, alsoTakes: namesFunction },
      runOnce: { args: ['a', work, {}], options: { forMs: 1, waitMs: 1, signal, onSkip: work } },
      cron: { args: ['a', SCHEDULE, work, {}], options: { ...CRON, logger } },
      job: { args: ['a'] },
      config: { args: ['a'] },
      layers: { args: [['a']] },
      lease: { args: [{ ttlMs: 5_000 }], options: { ttlMs: 5_000 }, needs: ['ttlMs'] },
      shutdown: { args: [{}], options: { timeoutMs: 1_000 } },
      setToken: { args: ['a'] },
      setTls: { args: [{}], options: { ca: 'a', cert: 'a', key: 'a' } },
      on: { args: ['connected', work], enums: [0] },
    },
    {
      partitions: (group) => group.join(work),
      lock: acquire,
      rwLock: (lock) => lock.read(),
      semaphore: acquire,
      lockAll: acquire,
      timedLock: async (lock) => (await lock.acquire()).release(),
      election: (election) => election.leader(),
    },
  ),
  LockHandle: subject((client) => client.semaphore(unique(), { permits: 2 }), {
    acquire: { args: [{}], options: { ...HOLD, weight: 1 } },
    tryAcquire: { args: [{}], options: { signal, owner: ANY_JSON, weight: 1, maxHoldMs: 60_000 } },
    run: { args: [work, {}], options: { ...HOLD, weight: 1 } },
    inspect: { args: [{}], options: CONSISTENCY, enums },
  }),
  TimedLockHandle: subject((client) => client.timedLock(unique(), TIMED), {
    acquire: { args: [{}], options: ACQUIRE },
    tryAcquire: { args: [{}], options: { signal, owner: ANY_JSON } },
    run: { args: [work, {}], options: ACQUIRE },
    resume: { args: ['a'] },
  }),
  TimedHold: subject((client) => client.timedLock(unique(), TIMED).acquire(), {
    extend: { args: [{}], options: TIMED },
  }),
  ReadWriteLock: subject((client) => client.rwLock(unique()), {
    read: { args: [{}], options: HOLD },
    write: { args: [{}], options: HOLD },
  }),
  ElectionHandle: subject(
    (client) => client.election(unique()),
    {
      run: { args: [ANY_JSON, work, {}], options: { waitMs: 1, signal, progressTimeoutMs: 60_000 } },
      campaign: { args: [ANY_JSON, {}], options: { waitMs: 1, signal } },
      observe: { args: [{}], options: { signal } },
    },
    { observe: opened },
  ),
  KvClient: subject(
    ({ kv }) => kv,
    {
      put: { args: ['a', 'b', {}], options: PUT, needs: ['lease', 'ifRevision'] },
      get: { args: ['a', {}], options: { ...CONSISTENCY, revision: 1 }, enums },
      delete: { args: ['a', {}], options: DELETE, needs: ['ifRevision'] },
      range: { args: [RANGE, {}], options: { ...CONSISTENCY, revision: 1, limit: 1, keysOnly: true }, enums },
      scan: { args: [RANGE, {}], options: { ...CONSISTENCY, revision: 1, keysOnly: true, signal }, enums },
      watch: { args: ['a', {}], options: { fromRevision: 1, previous: true, signal } },
      compact: { args: [1] },
    },
    { scan: first, watch: opened },
  ),
  ranges: subject(
    ({ kv }) => ({
      key: (key: string) => kv.delete({ key }),
      prefix: (prefix: string) => kv.delete({ prefix }),
      span: (from: string, to: string) => kv.delete({ from, to }),
    }),
    { key: { args: ['a'] }, prefix: { args: ['a'] }, span: { args: ['a', 'b'] } },
  ),
  Transaction: subject(
    ({ kv }) => ({
      if: (condition: object) => Reflect.apply(kv.txn().if, kv.txn(), [condition]).commit(),
      success: (step: object) => Reflect.apply(kv.txn().then, kv.txn(), [step]).commit(),
      failure: (step: object) => Reflect.apply(kv.txn().else, kv.txn(), [step]).commit(),
    }),
    {
      if: { args: [compare('a').version.equals(0)], options: 'none' },
      success: { args: [operation.get('a')], options: 'none' },
      failure: { args: [operation.get('a')], options: 'none' },
    },
  ),
  operation: subject(
    () => operation,
    {
      put: { args: ['a', 'b', {}], options: PUT, needs: ['lease', 'ifRevision'] },
      delete: { args: ['a', {}], options: DELETE, needs: ['ifRevision'] },
      get: { args: ['a'] },
      range: { args: [RANGE, {}], options: { limit: 1, keysOnly: true } },
      txn: { args: [{ compare: [], success: [], failure: [] }], options: { compare: [], success: [], failure: [] } },
    },
    { put: perform, delete: perform, get: perform, range: perform, txn: perform },
  ),
  compare: subject(
    () => ({
      revision: (key: string, operand: number) => compare(key).modRevision.equals(operand),
      value: (operand: string) => compare('a').value.notEquals(operand),
      lease: (operand: string) => compare('a').lease.equals(operand),
    }),
    {
      revision: { args: ['a', 1] },
      value: { args: ['a'] },
      lease: { args: [PUT.lease], alsoTakes: (_place, value) => value === null },
    },
    { revision: test, value: test, lease: test },
  ),
  ConfigClient: subject(
    filledConfig,
    {
      get: { args: ['a', {}], options: READ, enums, alsoTakes: numberAsKey },
      getAll: { args: ['a', {}], options: READ, enums, alsoTakes: optionalKey },
      set: {
        args: ['a', ANY_JSON, {}],
        options: { ...CHANGE, ifRevision: 0, secret: false, replace: true },
        needs: ['ifRevision', 'ifLockHeld'],
        alsoTakes: numberAsKey,
      },
      delete: { args: ['a', {}], options: { ...CHANGE, ifRevision: 0 }, alsoTakes: numberAsKey },
      apply: { args: [WRITES, {}], options: CHANGE },
      plan: { args: [WRITES, {}], options: PLAN },
      rollout: {
        args: [WRITES, { stages: [], ifRunning: true }],
        options: { ...CHANGE, stages: [], bakeMs: 1, labels: {}, timeoutMs: 1_000, ifRunning: true },
      },
      getRollout: { args: [1], alsoTakes: optionalFirst },
      status: { args: [{}], options: { ask: false } },
      waitForInstances: {
        args: [1, {}],
        options: { timeoutMs: 1, signal, allowStarting: true, applyTimeoutMs: 1, maxSilenceMs: 1 },
      },
      history: { args: ['a', {}], options: { reveal: true }, alsoTakes: numberAsKey },
      rollback: {
        args: ['a', { toRevision: 1 }],
        options: { ...CHANGE, partial: true, toRevision: 1, rollout: REVIEW.rollout },
        needs: ['toRevision'],
        alsoTakes: numberAsKey,
      },
      rollbackAll: {
        args: [{ toRevision: 1 }],
        options: { ...REVIEW, partial: true, toRevision: 1, key: 'a', prefix: 'a' },
        needs: ['toRevision', 'key', 'prefix'],
      },
      undo: { args: [{}], options: { ...REVIEW, partial: true, key: 'a', revision: 1 }, needs: ['key', 'revision'] },
      diff: {
        args: [{ fromRevision: 1 }],
        options: { reveal: true, fromRevision: 1, toRevision: 1, prefix: 'a' },
        needs: ['fromRevision'],
      },
      purgeHistory: { args: ['a'] },
      setRetention: { args: [{ versions: 5 }], options: { versions: 5 } },
      setSchema: {
        args: ['b', {}],
        options: 'none',
        alsoTakes: (place, value) => place === 1 && (value === null || typeof value === 'boolean'),
      },
      import: {
        args: ['{"b": 1}', { format: 'json' }],
        options: {
          ...REVIEW,
          prefix: 'b',
          format: 'json',
          fileName: 'a.json',
          documents: [1],
          depth: 1,
          prune: true,
          secret: false,
        },
        enums: ['format'],
        needs: ['prefix'],
      },
      export: {
        args: [{}],
        alsoTakes: (place, value) => place === 'clientName' && value === null,
        options: { format: 'json', reveal: true, prefix: 'a', names: 'variable' },
        enums: ['format', 'names'],
      },
      watch: { args: ['a', {}], options: { ...WATCH, fromRevision: 1 }, alsoTakes: optionalKey },
      live: { args: ['', {}], options: LIVE },
    },
    { watch: opened },
  ),
  ConfigWrite: subject(
    (client) => ({
      set: (write: { key: string; value: unknown; ifRevision?: number; replace?: boolean; secret?: boolean }) =>
        client.config('a').apply([write]),
      delete: (write: { key: string; delete: true }) => client.config('a').apply([write]),
    }),
    {
      set: {
        args: [{ key: 'a', value: 1 }],
        options: { key: 'a', value: ANY_JSON, ifRevision: 1, replace: true, secret: false },
        otherOptions: ['delete'],
      },
      delete: {
        args: [{ key: 'a', delete: true }],
        options: { key: 'a', delete: true },
        otherOptions: ['value', 'ifRevision', 'replace', 'secret'],
      },
    },
  ),
  LayeredConfig: subject(
    (client) => client.layers(['a', 'b']),
    {
      get: { args: ['a', {}], options: READ, enums },
      getAll: { args: ['a', {}], options: READ, enums, alsoTakes: optionalKey },
      watch: { args: ['a', {}], options: WATCH, alsoTakes: optionalKey },
      live: { args: ['', {}], options: LIVE },
    },
    { watch: opened },
  ),
  LiveConfig: subject((client) => client.config('a').live(''), {
    sourceOf: { args: ['a'], alsoTakes: numberAsKey },
    on: { args: ['change', work], enums: [0] },
    sync: { args: [1] },
  }),
  Rollout: subject(
    async (client) => {
      const config = await filledConfig(client);
      await config.live('');
      return config.rollout(WRITES, { stages: [1], bakeMs: 0 });
    },
    {
      progress: { args: [{}], options: { signal } },
      done: { args: [{}], options: { signal, applied: true } },
      promote: { args: [{}], options: { force: true } },
      abort: { args: ['a'], alsoTakes: optionalFirst },
    },
    { progress: first },
  ),
  JobHandle: subject(
    async (client, _cluster, method) => {
      const fails = method === 'dismiss';
      const bill = (): unknown => fails && Promise.reject(new Error('no bank'));
      const job = await client.cron(unique(), SCHEDULE, bill, { logger, catchUp: fails && 'all' });
      if (fails) await client.job(job.name).run({ fireTime: new Date(1_000) });
      return client.job(job.name);
    },
    {
      run: { args: [{}], options: { ...WHO, fireTime: new Date(1_000), ifNeeded: true, signal, onProgress: work } },
      pause: { args: [{}], options: WHO },
      resume: { args: [{}], options: WHO },
      dismiss: { args: [{}], options: { ...WHO, fireTime: new Date(1_000) } },
      remove: { args: [{}], options: WHO },
    },
  ),
  PartitionGroup: subject(
    async (client, _cluster, method) => {
      const group = client.partitions(unique(), { count: 1, logger });
      return method === 'join' ? group : group.join(work);
    },
    {
      join: { args: [work] },
      move: { args: ['0', {}], options: { ...WHO, timeoutMs: 1 } },
      ownerOf: { args: ['0'] },
      assertOwns: { args: ['0'] },
      nameFor: { args: ['a'], alsoTakes: (place, value) => typeof value === 'bigint' || numberAsKey(place, value) },
    },
  ),
  openfeature: subject(
    (client) => ({ provider: (options: LatchkeyProviderOptions) => new LatchkeyProvider(client, options) }),
    {
      provider: {
        args: [{ namespace: 'flags' }],
        options: { namespace: 'flags', lastKnownGoodFile: FILE, health: work },
      },
    },
    { provider: (provider: LatchkeyProvider) => provider.initialize().then(() => provider.onClose()) },
  ),
};
