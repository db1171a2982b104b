import { randomBytes } from 'node:crypto';
import { times, type LimitCase } from '../limit-case.js';
import { changeSettings, keyOf, putKeys } from '../sample-data.js';
import {
  denseJson,
  getEach,
  leaseOf,
  LONG_TTL_MS,
  putDense,
  readUntil,
  routesOf,
  served,
  settingKeys,
} from './read-data.js';

const VALUE_BYTES = { tenfold: 10_000, limit: 500_000 };
const EMPTY = Buffer.alloc(0);
const DENSE_PATHS = [
  '/v1/config/{app}',
  '/v1/config/{app}/{k0}',
  '/v1/config/{app}/{k0}/history',
  '/v1/config/{app}/-/diff?from=1',
  '/v1/layers?namespaces=app',
  '/v1/kv/{config/app/k0}',
  '/v1/browse/setting?path=app/k0',
  '/v1/browse/synced?namespace=app',
];
const LOCK_PATHS = [
  '/v1/locks',
  '/v1/locks/{0000000}',
  '/v1/locks/{0000000}/history',
  '/v1/browse/locks',
  '/v1/browse/queue?space=locks&name=0000000',
];
const ELECTION_PATHS = ['/v1/elections', '/v1/elections/{e}', '/v1/browse/elections'];
const SETTING_PATHS = ['/v1/browse/settings?folder=app/', '/v1/browse/changes', '/v1/secrets/keys'];
const STATUS_PATHS = [
  '/healthz',
  '/readyz',
  '/metrics',
  '/v1/status',
  '/v1/cluster',
  '/v1/members',
  '/v1/problems',
  '/v1/auth',
  '/v1/browse/activity',
];

export const READ_CASES: readonly LimitCase[] = [
  {
    name: 'config-list',
    drives: ['GET /v1/config/{}'],
    unit: 'settings',
    sizes: { tenfold: 1_000, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      await changeSettings(caller, 'app', size, 'x'.repeat(100));
      return () => caller.http('GET /v1/config/{app}');
    },
  },
  {
    name: 'dense-reads',
    drives: [...routesOf(DENSE_PATHS), 'config:get', 'config:list', 'history', 'configDiff'],
    unit: 'bytes a value',
    sizes: VALUE_BYTES,
    prepare: async ({ caller }, size) => {
      await putDense(caller, [...settingKeys(6), ...times(5, () => 'config/app/k0')], size);
      const [socket, wire] = [await caller.socket(), await caller.wire()];
      return async () => {
        await getEach(caller, DENSE_PATHS);
        await caller.emit(socket, 'config:get', { namespace: 'app', key: 'k0' });
        await caller.emit(socket, 'config:list', { namespace: 'app' });
        await wire.ask({ op: 'history', key: 'config/app/k0' });
        await wire.ask({ op: 'configDiff', namespace: 'app', fromRevision: 1 });
      };
    },
  },
  {
    name: 'read-burst',
    drives: ['range', 'get', 'GET /v1/kv'],
    unit: 'reads of 10,000 keys',
    sizes: { tenfold: 10, limit: 1_024 },
    prepare: async ({ caller }, size) => {
      await putKeys(caller, 'k/', 10_000, 100);
      await putDense(caller, ['large'], VALUE_BYTES.limit);
      const wire = await caller.wire();
      return async () => {
        await served(wire.frame(times(size, () => ({ op: 'range', range: { prefix: 'k/' } }))));
        await served(wire.frame(times(size, () => ({ op: 'get', key: 'large' }))));
        await served(times(size, () => readUntil(caller.open('GET /v1/kv?prefix=k/'))));
      };
    },
  },
  {
    name: 'past-range',
    drives: ['range'],
    unit: 'keys written since',
    sizes: { tenfold: 10_000, limit: 900_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const { revision } = await wire.ask({ op: 'put', key: 'z', value: EMPTY });
      const puts = (index: number) =>
        times(100, (at) => ({ op: 'put', key: keyOf('k/', 100 * index + at), value: EMPTY }) as const);
      await wire.askMany(size / 100, (index) => ({ op: 'txn', compare: [], success: puts(index), failure: [] }), 10);
      return async () => {
        await wire.ask({ op: 'range', range: { prefix: '' }, revision });
        await Promise.all(
          wire.frame(times(1_024, () => ({ op: 'range', range: { prefix: '' }, limit: 1, keysOnly: true }))),
        );
      };
    },
  },
  {
    name: 'deep-layers',
    drives: ['GET /v1/layers'],
    unit: 'keys of 240 levels',
    sizes: { tenfold: 100, limit: 6_000 },
    prepare: async ({ caller }, size) => {
      const keyAt = (index: number): string => `config/app/r${index === 0 ? '' : `/${index}${'/a'.repeat(238)}`}`;
      await (await caller.wire()).askMany(size, (index) => ({ op: 'put', key: keyAt(index), value: Buffer.from('1') }));
      return () => getEach(caller, ['/v1/layers?namespaces=app']);
    },
  },
  {
    name: 'browse-settings',
    drives: routesOf(SETTING_PATHS),
    unit: 'settings',
    sizes: { tenfold: 10_000, limit: 400_000 },
    prepare: async ({ caller }, size) => {
      await putKeys(caller, 'config/app/', size, 1);
      return () => getEach(caller, SETTING_PATHS);
    },
  },
  {
    name: 'lease-list',
    drives: ['leaseList', 'GET /v1/leases', 'GET /v1/browse/sessions'],
    unit: 'leases',
    sizes: { tenfold: 1_000, limit: 100_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await wire.askMany(size, () => ({ op: 'leaseGrant', ttlMs: LONG_TTL_MS }));
      return () => Promise.all([wire.ask({ op: 'leaseList' }), getEach(caller, ['/v1/leases', '/v1/browse/sessions'])]);
    },
  },
  {
    name: 'instance-list',
    drives: ['instanceRegister', 'instanceList', 'GET /v1/instances'],
    unit: 'instances with 16 labels',
    sizes: { tenfold: 1_000, limit: 50_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const labels = Object.fromEntries(Array.from({ length: 16 }, (_, index) => [`label-${index}`, 'v'.repeat(128)]));
      const instance = { name: 'orders', host: 'web-1', pid: 1, version: '0.3.0', labels };
      await wire.askMany(size, (index) => ({ op: 'leaseGrant', id: leaseOf(index), ttlMs: LONG_TTL_MS }));
      const paths = ['/v1/instances', '/v1/leases', '/v1/browse/sessions?search=none'];
      return async () => {
        await wire.askMany(size, (index) => ({ op: 'instanceRegister', lease: leaseOf(index), instance }));
        await Promise.all([wire.ask({ op: 'instanceList' }), wire.ask({ op: 'leaseList' }), getEach(caller, paths)]);
      };
    },
  },
  {
    name: 'lease-keys',
    drives: ['leaseInfo', 'watchEvictions', 'GET /v1/leases/{}', 'lease:get'],
    unit: 'keys',
    sizes: { tenfold: 100, limit: 900_000 },
    prepare: async ({ caller }, size) => {
      const [wire, socket, lease] = [await caller.wire(), await caller.socket(), leaseOf(0)];
      await wire.ask({ op: 'leaseGrant', id: lease, ttlMs: LONG_TTL_MS });
      await wire.askMany(size, (index) => ({
        op: 'put',
        key: keyOf('k/', (index * 7_919) % size),
        value: EMPTY,
        lease,
      }));
      return async () => {
        await wire.ask({ op: 'leaseInfo', id: lease });
        await wire.ask({ op: 'watchEvictions', lease });
        await getEach(caller, [`/v1/leases/{${lease}}`, '/v1/browse/sessions']);
        await caller.emit(socket, 'lease:get', { id: lease });
      };
    },
  },
  {
    name: 'lock-list',
    drives: [
      ...routesOf([...LOCK_PATHS, ...ELECTION_PATHS]),
      'lockList',
      'lockInspect',
      'lockHistory',
      'lock:get',
      'election:get',
    ],
    unit: 'locks with dense owners',
    sizes: { tenfold: 100, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      const [wire, socket, lease] = [await caller.wire(), await caller.socket(), leaseOf(0)];
      await wire.ask({ op: 'leaseGrant', id: lease, ttlMs: LONG_TTL_MS });
      const owner: unknown = JSON.parse(denseJson(4_000));
      const acquire = { op: 'acquire', space: 'locks', lease } as const;
      await wire.askMany(
        size,
        (index) => ({ ...acquire, name: keyOf('', index), owner: index < 800 ? owner : 0 }),
        200,
      );
      await wire.ask({ ...acquire, space: 'elections', name: 'e', value: Buffer.from(denseJson(50 * size)) });
      return async () => {
        await getEach(caller, [...LOCK_PATHS, ...ELECTION_PATHS]);
        await wire.ask({ op: 'lockList', space: 'locks' });
        await wire.ask({ op: 'lockInspect', space: 'locks', name: '0000000' });
        await wire.ask({ op: 'lockHistory', name: '0000000' });
        await caller.emit(socket, 'lock:get', { name: '0000000' });
        await caller.emit(socket, 'election:get', { name: 'e' });
      };
    },
  },
  {
    name: 'reveal-secrets',
    drives: ['configReveal', 'secretKeys', 'GET /v1/config/{}'],
    unit: 'secrets',
    sizes: { tenfold: 100, limit: 8_000 },
    settings: { LATCHKEY_ENCRYPTION_KEYS: `bench:${randomBytes(32).toString('base64')}` },
    prepare: async ({ caller }, size) => {
      for (let from = 0; from < size; from += 100) {
        const changes = times(100, (index) => ({ key: `k${from + index}`, value: 'x'.repeat(100), secret: true }));
        await caller.http('POST /v1/config/{app}/-/changes', { changes });
      }
      const wire = await caller.wire();
      const { records } = await wire.ask({ op: 'range', range: { prefix: 'config/app/' }, limit: 1_000 });
      const secrets = records.map(({ key, value }) => ({ key: key.slice('config/app/'.length), value }));
      return async () => {
        await Promise.all(wire.frame(times(12, () => ({ op: 'configReveal', namespace: 'app', secrets }))));
        await getEach(caller, ['/v1/config/{app}?reveal=true']);
        await wire.ask({ op: 'secretKeys' });
      };
    },
  },
  {
    name: 'status-burst',
    drives: [...routesOf(STATUS_PATHS), 'status', 'POST /v1/safe-to-stop'],
    unit: 'requests',
    sizes: { tenfold: 80, limit: 2_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      return async () => {
        await Promise.all(wire.frame(times(size / 2, () => ({ op: 'status' }))));
        await Promise.all(times(size / STATUS_PATHS.length, () => getEach(caller, STATUS_PATHS)));
        await Promise.all(times(size / STATUS_PATHS.length, () => caller.http('POST /v1/safe-to-stop', {})));
      };
    },
  },
];
