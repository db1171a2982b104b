import type { Grant } from '@latchkey/contracts';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { binary, event, http, type Call } from './matrix/calls.js';
import { Fronts } from './matrix/fronts.js';
import { resultOf } from './matrix/scene.js';

const TOKEN = 'the-bootstrap-token-of-this-cluster';
const LEASE = '1a00000000000000';
const value = Buffer.from('1');

let node: MemoryNode;
let admin: Fronts;
let callerCount = 0;

beforeAll(async () => {
  node = await startMemoryNode({
    LATCHKEY_BOOTSTRAP_TOKEN: TOKEN,
    LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}`,
  });
  admin = await Fronts.open(node.url, TOKEN);
  await admin.call(binary({ op: 'leaseGrant', id: LEASE, ttlMs: 3_600_000 }));
});

afterAll(async () => {
  admin.close();
  await node.stop();
});

async function callerWith(...grants: Grant[]): Promise<Fronts> {
  const identity = `caller-${(callerCount += 1)}`;
  await admin.call(http(`PUT /v1/auth/roles/${identity}`, { grants }));
  const { text } = await admin.call(http('POST /v1/auth/tokens', { identity, roles: [identity] }));
  const fronts = await Fronts.open(node.url, JSON.parse(text).token);
  onTestFinished(() => fronts.close());
  return fronts;
}

/** The documented rule, by names alone. */
const names = (grant: string, name: string): boolean =>
  grant.endsWith('*') ? `${name}/`.startsWith(grant.slice(0, -1)) : `${name}/`.startsWith(`${grant}/`);

describe('names that are prefixes of one another', () => {
  const GRANTS = [
    'shard',
    'shard*',
    'shard/*',
    'shard/1',
    'shard/1*',
    `shard/${LEASE}*`,
    `shard/${LEASE}.*`,
    'shard/1/1*',
  ];
  const cases = GRANTS.flatMap((grant) => (['lock', 'election'] as const).map((resource) => ({ grant, resource })));

  it.each(cases)('write $resource $grant reaches the same names by every route', async ({ grant, resource }) => {
    const caller = await callerWith({ permission: 'write', resource, name: grant });
    const space = `${resource}s` as const;
    for (const name of ['shard', 'shard1', 'shard/1', 'shard/10']) {
      const key = `${space}/${name}/${LEASE}`;
      const calls = [key, `${key}.c`].flatMap((entry) => [
        binary({ op: 'history', key: entry }),
        binary({ op: 'watch', range: { prefix: entry } }),
        binary({ op: 'range', range: { from: entry, to: `${entry}z` } }),
        binary({ op: 'put', key: entry, value }),
        binary({ op: 'delete', range: { prefix: entry } }),
        http(`GET /v1/kv/${entry}`),
        http(`DELETE /v1/kv/${entry}`),
        http('POST /v1/txn', { failure: [{ op: 'delete', key: entry }] }),
      ]);
      calls.push(http(`GET /v1/kv?prefix=${space}/${name}/1`), event(`${resource}:get`, { name }));
      calls.push(binary({ op: 'forceRelease', space, name }));
      for (const call of calls) {
        const { code } = await caller.call(call);
        expect(code !== 'PERMISSION_DENIED', JSON.stringify(call)).toBe(names(grant, name));
      }
    }
  });

  it('refuses a campaign in the parent election through a put', async () => {
    const caller = await callerWith({ permission: 'lock', resource: 'election', name: 'shard/1*' });
    const lease = '1b00000000000000';
    await caller.call(binary({ op: 'leaseGrant', id: lease, ttlMs: 3_600_000 }));
    const put = (name: string) => caller.call(binary({ op: 'put', key: `elections/${name}/${lease}`, value, lease }));
    expect([(await put('shard')).code, (await put('shard/1')).code]).toEqual(['PERMISSION_DENIED', 'ok']);
  });

  it('refuses a lease from before authentication as a session, if it holds the parent lock', async () => {
    const open = await startMemoryNode({});
    onTestFinished(() => open.stop());
    const anyone = await Fronts.open(open.url, null);
    await anyone.call(binary({ op: 'leaseGrant', id: LEASE, ttlMs: 3_600_000 }));
    await anyone.call(binary({ op: 'acquire', space: 'locks', name: 'shard', lease: LEASE }));
    await anyone.call(
      http('PUT /v1/auth/roles/r', { grants: [{ permission: 'write', resource: 'lock', name: 'shard/1*' }] }),
    );
    const { text } = await anyone.call(http('POST /v1/auth/tokens', { identity: 'r', roles: ['r'] }));
    await anyone.call(http('POST /v1/auth/enable'));
    anyone.close();
    const caller = await Fronts.open(open.url, JSON.parse(text).token);
    onTestFinished(() => caller.close());
    for (const call of [
      binary({ op: 'txn', compare: [], success: [], failure: [] }, LEASE),
      binary({ op: 'leaseRevoke', id: LEASE }),
    ])
      expect((await caller.call(call)).code).toBe('PERMISSION_DENIED');
  });

  it('allows a prefix that no lease id starts with', async () => {
    const caller = await callerWith({ permission: 'read', resource: 'lock', name: 'jobs/eu-*' });
    expect((await caller.call(http('GET /v1/kv?prefix=locks/jobs/eu-'))).code).toBe('ok');
  });
});

describe('optional headers and fields', () => {
  it('lets a caller without read repeat the write of a secret under an idempotency key', async () => {
    const caller = await callerWith({ permission: 'write', resource: 'config', name: 'app' });
    const write = (secret: string, key: string): Call =>
      http('PUT /v1/config/app/password', { value: secret, secret: true }, { headers: { 'idempotency-key': key } });
    const stored = async () => JSON.parse((await admin.call(http('GET /v1/kv/config/app/password'))).text).value;
    const first = await caller.call(write('one', 'a'));
    const ciphertext = await stored();
    expect(first.code).toBe('ok');
    expect(await caller.call(write('one', 'a'))).toEqual(first);
    expect((await caller.call(write('two', 'a'))).code).toBe('IDEMPOTENCY_KEY_REUSED');
    const set = { namespace: 'app', key: 'password', value: 'one', secret: true, idempotencyKey: 'b' };
    expect((await caller.call(event('config:set', set))).code).toBe('ok');
    expect(await stored()).not.toBe(ciphertext);
    expect((await admin.call(http('GET /v1/config/app/password?reveal=true'))).text).toContain('"one"');
  });

  it.each(['lock', 'election'] as const)('denies a reader the forced release of any %s', async (resource) => {
    const caller = await callerWith({ permission: 'read', resource, name: '*' });
    await admin.call(binary({ op: 'acquire', space: `${resource}s`, name: 'held', lease: LEASE }));
    const conditions = ['if-match', 'if-none-match'].flatMap((name) =>
      ['*', '"0"', '"1"', '"1", "2"'].map((tags) => ({ [name]: tags })),
    );
    for (const name of ['held', 'free'])
      for (const headers of conditions) {
        const { code } = await caller.call(http(`DELETE /v1/${resource}s/${name}`, undefined, { headers }));
        expect(code, JSON.stringify([name, headers])).toBe('PERMISSION_DENIED');
      }
  });
});

it('denies a request before it says why the request would fail', async () => {
  const reader = await callerWith(
    { permission: 'read', resource: 'config', name: 'app' },
    { permission: 'read', resource: 'election', name: 'vacant' },
  );
  const { revision } = await resultOf(admin, { op: 'put', key: 'other', value });
  await resultOf(admin, { op: 'compact', revision });
  const refusals = {
    LOCK_NOT_HELD: http('POST /v1/elections/vacant/proclaim', { lease: LEASE, value: 1 }),
    KEY_NOT_FOUND: http('POST /v1/config/app/absent/rollback', { revision }),
    COMPACTED: http('GET /v1/watch?prefix=other&fromRevision=1'),
  };
  for (const [code, call] of Object.entries(refusals)) {
    expect((await admin.call(call)).code).toBe(code);
    expect((await reader.call(call)).code).toBe('PERMISSION_DENIED');
  }
});
