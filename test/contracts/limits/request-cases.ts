import type { WireComparison, WireOperation } from '@latchkey/contracts';
import type { Probe } from './fronts.js';
import { atLeast, DAY_MS, invalid, KIB, MIB, tooLarge, type LimitCase } from './limit-case.js';
import {
  acquire,
  campaign,
  change,
  grant,
  importFile,
  jsonText,
  nested,
  put,
  set,
  setSchema,
  times,
  txn,
  utf8,
} from './probes.js';
import { ROLLOUT_CASES } from './rollout-cases.js';

const numbers = (count: number): number[] => times(count, (index) => index + 1);
const fields = (count: number, value: unknown = 0): object =>
  Object.fromEntries(times(count, (index) => [`f${index}`, value]));
/** The node stores the bytes that the wire brings, whatever JSON they hold. */
const asJsonOnly = (probe: Probe): Probe => ({ ...probe, wire: undefined });

export const valueProbes: LimitCase['probes'] = (size, { name, lease }) => [
  put('large', 'x'.repeat(size)),
  set('large', { key: 'x', value: jsonText(size) }),
  campaign(name, lease, jsonText(size)),
];

const DATA: readonly LimitCase[] = [
  invalid('Data: Key', 512, (size) => {
    const [key, setting] = [utf8(size), utf8(size - 'config/app/'.length)];
    return [
      put(key, '1'),
      set('app', { key: setting, value: 1 }),
      set('app', { key: setting, value: 1 }, { author: 'me' }),
      {
        http: [`GET /v1/kv?prefix=${key}`],
        stream: `/v1/watch?prefix=${key}`,
        wire: { op: 'watch', range: { prefix: key } },
      },
      {
        http: [`GET /v1/config/app?prefix=${setting}`],
        stream: `/v1/config/app/watch?prefix=${setting}`,
        event: ['config:watch', { namespace: 'app', prefix: setting }],
        sdk: (client) => client.config('app').watch(setting).opened,
      },
    ];
  }),
  tooLarge('Data: Value', 512 * KIB, valueProbes),
  invalid('Data: Nesting', 100, (size, { name, lease }) => [
    asJsonOnly(set('app', { key: 'deep', value: nested(size) })),
    asJsonOnly(campaign(name, lease, nested(size))),
    acquire(name, { lease, owner: nested(size) }, (client) => client.lock(name).acquire({ owner: nested(size) })),
  ]),
];

const schemaOfDepth = (levels: number): object => (levels === 0 ? {} : { not: schemaOfDepth(levels - 1) });
const aliased = (count: number): string => `a: &a ${'x'.repeat(64 * KIB)}\nb: [${times(count, () => '*a').join()}]`;

const retention = (versions: number): Probe => ({
  http: ['PUT /v1/config/app/-/retention', { versions }],
  wire: { op: 'configRetention', namespace: 'app', versions },
  sdk: (client) => client.config('app').setRetention({ versions }),
});

const CONFIG: readonly LimitCase[] = [
  invalid('Config: Versions kept', 1_000, retention),
  atLeast('Config: Versions kept', 1, retention),
  tooLarge('Config: One change', 10_000, (size) =>
    change(
      'many',
      times(size, (index) => ({ key: `k${index}`, value: 0 })),
    ),
  ),
  tooLarge('Config: One change', 1_280 * KIB, (size) => {
    const values = { a: jsonText(500_000), b: jsonText(500_000), c: jsonText(size - 1_000_003) };
    const writes = Object.entries(values).map(([key, value]) => ({ key, value }));
    return change('large', writes);
  }),
  tooLarge('Config: One change', 1_280 * KIB, (size) =>
    // Mostly keys, whose text the SDK has to measure.
    change(
      'large',
      times(4_096, (index) => ({ key: String(index).padEnd(319 + (index === 0 ? size % 320 : 0), '-'), value: 0 })),
    ),
  ),
  invalid('Config: Author', 128, (size) => set('app', { key: 'x', value: 1 }, { author: utf8(size) })),
  invalid('Config: Author', 1_024, (size) => set('app', { key: 'x', value: 1 }, { comment: utf8(size) })),
  tooLarge('Config: Imported file', 1_536 * KIB, (size) => {
    const input = '{"x":1}'.padEnd(size);
    return {
      ...importFile('file', 'json', input),
      cli: { args: ['config', 'import', 'file', '-', '--format', 'json'], input },
    };
  }),
  invalid('Config: Nesting of a file', 64, (size) =>
    (['json', 'yaml'] as const).map((format) => importFile('file', format, JSON.stringify({ x: nested(size - 1) }))),
  ),
  {
    ...invalid('Config: Nesting of a file', 8 * MIB, (size) => importFile('file', 'yaml', aliased(size))),
    // The limit on a value is met first.
    sizes: [2, 128],
  },
  tooLarge('Config: Schemas', 64 * KIB, (size, { name }) => setSchema(name, { title: 'x'.repeat(size - 12) })),
  invalid('Config: Parts of one schema', 500, (size, { name }) => setSchema(name, { $defs: fields(size - 1, true) })),
  invalid('Config: Parts of one schema', 32, (size, { name }) => setSchema(name, schemaOfDepth(size))),
  invalid('Config: One pattern', 512, (size, { name }) => setSchema(name, { pattern: 'x'.repeat(size) })),
  {
    ...invalid('Config: One pattern', 20_000, (size, { name }) => setSchema(name, { pattern: 'x{1000}'.repeat(size) })),
    sizes: [19, 20],
  },
  {
    ...tooLarge('Config: A secret', 512 * KIB, (size) =>
      set('large', { key: 'secret', value: jsonText(size), secret: true }),
    ),
    sizes: [383 * KIB, 384 * KIB],
  },
  tooLarge('Config: Secrets decrypted', 1_000, (size) => ({
    wire: { op: 'configReveal', namespace: 'app', secrets: times(size, () => ({ key: 'x', value: Buffer.from('1') })) },
  })),
  invalid('Config: Layers', 16, (size) => {
    const namespaces = times(size, (index) => `layer${index}`);
    return {
      http: [`GET /v1/layers?namespaces=${namespaces.join()}`],
      stream: `/v1/layers/watch?namespaces=${namespaces.join()}`,
      sdk: (client) => client.layers(namespaces).getAll(),
    };
  }),
];

const range = { key: 'absent' };
const reads = (count: number): WireOperation[] => times(count, () => ({ op: 'range', range }));
const comparisons = (count: number): WireComparison[] =>
  times(count, () => ({ range, target: 'version', result: 'equal', operand: 0 }));
const inner = (success: readonly WireOperation[]): WireOperation => ({ op: 'txn', compare: [], success, failure: [] });
const buried = (levels: number): WireOperation[] => (levels === 0 ? reads(1) : [inner(buried(levels - 1))]);

const TRANSACTIONS: readonly LimitCase[] = [
  invalid('Transaction: Comparisons, or', 128, (size) => [txn(reads(size)), txn([], comparisons(size))]),
  invalid('Transaction: Comparisons and', 1_024, (size) =>
    txn([...times(10, () => inner(reads(100))), ...reads(size - 1_010)]),
  ),
  invalid('Transaction: Nesting', 32, (size) => txn(buried(size - 1))),
  {
    ...tooLarge('Transaction: Encoded size', 1_536 * KIB, (size) =>
      txn(times(4, (index) => ({ op: 'put', key: `large${index}`, value: Buffer.alloc(size / 4, 'x') }))),
    ),
    // The encoding adds some bytes to the values.
    sizes: [1_535 * KIB, 1_536 * KIB],
  },
];

const withDelay: LimitCase['probes'] = (lockDelayMs, { name, lease }) =>
  acquire(name, { lease, lockDelayMs }, (client) => client.lock(name, { lockDelayMs }).acquire());

const LOCKS: readonly LimitCase[] = [
  invalid('Lease: TTL', DAY_MS, grant),
  // A lease of 100 ms would expire while the test checks that nothing changes.
  { ...invalid('Lease: TTL', 100, grant), sizes: [DAY_MS, 99] },
  invalid('Lease: Tokens', 10_000, (size, { lease: id }) => ({
    http: [`PUT /v1/leases/${id}/keepalive`, { holding: numbers(size) }],
    event: ['lease:keepalive', { id, holding: numbers(size) }],
    wire: { op: 'leaseKeepAlive', id, holding: numbers(size) },
  })),
  invalid('Lock: Lock or election name', 480, (size, { name: start, lease }) => {
    const [name, other] = [utf8(size, start), utf8(size, `${start}+`)];
    return [
      acquire(name, { lease }, (client) => client.lock(name).acquire()),
      acquire(other, { lease, mode: 'shared' }, (client) => client.rwLock(other).read().acquire()),
      campaign(name, lease, 1),
      { stream: `/v1/elections/${name}/watch`, event: ['election:watch', { name }] },
    ];
  }),
  tooLarge('Lock: Owner', 4_096, (size, { name, lease }) => {
    const owner = '€'.repeat(size - 2);
    return acquire(name, { lease, owner }, (client) => client.lock(name).acquire({ owner }));
  }),
  invalid('Lock: `waitMs`', DAY_MS, (waitMs, { name, lease }) => acquire(name, { lease, waitMs })),
  invalid('Lock: Locks in one', 256, (size, { name, lease }) => {
    const names = times(size, (index) => `${name}-${index}`);
    return {
      http: ['POST /v1/locks/-/acquire-all', { lease, names }],
      wire: { op: 'acquire', space: 'locks', name: names[0], otherNames: names.slice(1), lease },
      sdk: (client) => client.lockAll(names).acquire(),
    };
  }),
  invalid('Lock: Permits', 1_000_000, (permits, { name, lease }) =>
    acquire(name, { lease, mode: 'semaphore', permits }, (client) => client.semaphore(name, { permits }).acquire()),
  ),
  invalid('Lock: Lock delay', 60_000, withDelay),
  atLeast('Lock: Lock delay', 100, withDelay),
  invalid('Lock: `caller`', 64, (size, { name, lease }) => acquire(name, { lease, caller: 'c'.repeat(size) })),
  invalid('Lock: `caller`', 488, (size, { name, lease }) =>
    acquire(utf8(size - 64, name), { lease, caller: 'c'.repeat(64) }),
  ),
  invalid('Lock: Tokens', 64, (size, { name, lease }) => acquire(name, { lease, holding: numbers(size) })),
];

const readGrants = (count: number): object[] =>
  times(count, (index) => ({ permission: 'read', resource: 'key', name: `k${index}` }));
const token = (terms: object): Probe => ({ http: ['POST /v1/auth/tokens', { identity: 'x', roles: [], ...terms }] });

const ACCESS: readonly LimitCase[] = [
  invalid('Access: Roles per token', 16, (size) => token({ roles: times(size, () => 'admin') })),
  invalid('Access: Roles per token', 128, (size, { name }) => ({
    http: [`PUT /v1/auth/roles/${name}`, { grants: readGrants(size) }],
  })),
  {
    ...invalid('Access: Tokens and subjects', 128, (size) => ({
      http: ['POST /v1/auth/roles/growing/grant', { grants: readGrants(size).slice(-1) }],
    })),
    code: 'CONFLICT',
    arrange: (size, target) => target.http('PUT /v1/auth/roles/growing', { grants: readGrants(size - 1) }),
  },
  invalid('Access: Role name', 64, (size) => ({ http: ['POST /v1/auth/roles', { name: 'r'.repeat(size) }] })),
  invalid('Access: Role name', 128, (size) => token({ identity: utf8(size) })),
  invalid('Access: Role name', 256, (size) => ({
    http: ['PUT /v1/auth/certificates', { subject: utf8(size, 'CN='), identity: 'x', roles: [] }],
  })),
  invalid('Access: Name in a grant', 480, (size, { name }) => ({
    http: [`PUT /v1/auth/roles/${name}`, { grants: [{ permission: 'read', resource: 'lock', name: utf8(size) }] }],
  })),
  invalid('Access: Lifetime', 3_650 * DAY_MS, (ttlMs) => token({ ttlMs })),
  atLeast('Access: Lifetime', 100, (ttlMs) => token({ ttlMs })),
  invalid('Audit: Entries per response', 1_000, (size) => ({ http: [`GET /v1/audit?limit=${size}`] })),
];

/** A request at these limits is parsed, and then refused for the size of its value. */
const unparsed = (value: unknown): Probe => ({
  http: ['PUT /v1/config/large/x', { value }],
  event: ['config:set', { namespace: 'large', key: 'x', value }],
});

const PROTOCOLS: readonly LimitCase[] = [
  { ...invalid('JSON: Values', 750_000, (size) => unparsed(Array(size).fill(0))), sizes: [1_000, 750_001] },
  { ...invalid('JSON: Values', 100_000, (size) => unparsed(fields(size))), sizes: [1_000, 100_001] },
  invalid('HTTP: `Idempotency-Key`', 128, (size, { name }) => ({
    http: ['PUT /v1/kv/x', { value: '1' }, { 'idempotency-key': name.padEnd(size, '-') }],
    event: ['config:set', { namespace: 'app', key: 'x', value: 1, idempotencyKey: name.padEnd(size, '-') }],
  })),
  invalid('HTTP: Entity tags', 32, (size) => {
    const headers = { 'if-none-match': times(size, (index) => `"${1e9 + index}"`).join() };
    return [{ http: ['PUT /v1/kv/x', { value: '1' }, headers] }, { http: ['GET /v1/kv/x', undefined, headers] }];
  }),
  invalid('Socket.IO: `watchId`', 1_024, (size) => ({
    event: ['config:watch', { namespace: 'idle', watchId: 'w'.repeat(size) }],
  })),
];

/** Limits that one request exceeds by itself. */
export const REQUEST_CASES: readonly LimitCase[] = [
  ...DATA,
  ...CONFIG,
  ...ROLLOUT_CASES,
  ...TRANSACTIONS,
  ...LOCKS,
  ...ACCESS,
  ...PROTOCOLS,
];
