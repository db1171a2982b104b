import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode, leaseOf, queueLength, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

let node: MemoryNode;
let call: HttpCall;
beforeAll(async () => {
  node = await startMemoryNode({ LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'key').toString('base64')}` });
  call = callerOf((await callNode(node.url, 'POST', '/v1/auth/enable')).body['token']);
});
afterAll(() => node.stop());

const callerOf =
  (token: unknown): HttpCall =>
  (method, path, body) =>
    callNode(node.url, method, path, body, { authorization: `Bearer ${String(token)}` });

const identity = async (name: string, role: string): Promise<HttpCall> =>
  callerOf((await call('POST', '/v1/auth/tokens', { identity: name, roles: [role] })).body['token']);

const browse = async (route: string, as = call) => (await as('GET', `/v1/browse/${route}`)).body;

describe('locks and elections', () => {
  it('lists the longest queue first, in pages, and searches without regard to case', async () => {
    const [lease, other] = [await leaseOf(call), await leaseOf(call)];
    for (const name of ['q/a', 'q/É', 'q/z']) await call('POST', `/v1/locks/${name}/acquire`, { lease, owner: name });
    const waiting = call('POST', '/v1/locks/q/z/acquire', { lease: other, waitMs: 60_000 });
    await queueLength(call, '/v1/locks/q/z', 1);
    expect(await browse('locks?limit=2')).toMatchObject({
      total: 3,
      items: [{ name: 'q/z', holders: [{ lease, owner: '"q/z"' }], waiters: [{ lease: other }] }, { name: 'q/a' }],
    });
    expect(await browse('locks?offset=2')).toMatchObject({ total: 3, items: [{ name: 'q/É' }] });
    expect(await browse('locks?search=é')).toMatchObject({ total: 1, items: [{ name: 'q/É' }] });
    await call('DELETE', `/v1/leases/${lease}`);
    await waiting;
    expect(await browse('queue?space=locks&name=q/z')).toMatchObject({
      holders: [{ lease: other, identity: 'admin' }],
      history: [{ lease, endReason: 'revoked' }],
    });
  });

  it('says how each term of an election ended', async () => {
    const lease = await leaseOf(call);
    for (const [method, path, body] of [
      ['POST', '/v1/elections/e/resign', { lease }],
      ['DELETE', '/v1/elections/e', undefined],
      ['DELETE', `/v1/leases/${lease}`, undefined],
    ] as const) {
      await call('POST', '/v1/elections/e/campaign', { lease });
      await call(method, path, body);
    }
    expect(await browse('queue?space=elections&name=e')).toMatchObject({
      holderCount: 0,
      history: ['revoked', 'forced', 'released'].map((endReason) => ({ lease, endReason })),
    });
  });
});

describe('settings', () => {
  it('lists folders before settings, and searches at any depth', async () => {
    for (const key of ['a', 'db/host', 'db/pool/max']) await call('PUT', `/v1/config/tree/${key}`, { value: 1 });
    await call('PUT', '/v1/kv/config/no-namespace', { value: '1' });
    expect((await browse('settings'))['items']).toEqual([{ path: 'tree/', count: 3 }]);
    expect((await browse('settings?folder=tree/'))['items']).toEqual([
      { path: 'tree/db/', count: 2 },
      { path: 'tree/a', count: null },
    ]);
    expect((await browse('settings?search=MAX'))['items']).toEqual([{ path: 'tree/db/pool/max', count: null }]);
  });

  it('lists changes newest first, with deletions, masked secrets and values cut between characters', async () => {
    await call('PUT', '/v1/config/recent/gone', { value: 1 });
    await call('PUT', '/v1/config/recent/long', { value: 'é'.repeat(300), comment: 'größer' });
    await call('PUT', '/v1/config/recent/secret', { value: 'plain', secret: true });
    await call('DELETE', '/v1/config/recent/gone');
    expect((await browse('changes?search=recent/'))['items']).toMatchObject([
      { path: 'recent/gone', preview: null },
      { path: 'recent/secret', preview: '********', secret: true },
      { path: 'recent/long', preview: `"${'é'.repeat(255)}…`, comment: 'größer' },
    ]);
    expect(await browse('setting?path=recent/absent')).toEqual({ setting: null });
  });

  it('counts every setting of a listing that takes several turns', async () => {
    for (let batch = 0; batch < 6; batch += 1) {
      const changes = Array.from({ length: 1_000 }, (_, index) => ({ key: `${batch}/${index}`, value: 1 }));
      expect((await call('POST', '/v1/config/many/-/changes', { changes })).status).toBe(200);
    }
    expect(await browse('settings?search=many/&limit=1')).toMatchObject({ total: 6_000, items: [{}] });
  });
});

describe('sessions', () => {
  it('finds a session by its id or by an identity that is not ASCII', async () => {
    const id = await leaseOf(await identity('Zoë', 'admin'));
    for (const search of [id, 'zoë'])
      expect(await browse(`sessions?search=${search}`), search).toMatchObject({ items: [{ id, identity: 'Zoë' }] });
  });

  it('counts only what the caller may read, and shows only its own sessions', async () => {
    await call('POST', '/v1/auth/roles', {
      name: 'own',
      grants: [{ permission: 'lock', resource: 'lock', name: 'own' }],
    });
    const limited = await identity('limited', 'own');
    const lease = await leaseOf(limited);
    await limited('POST', '/v1/locks/own/acquire', { lease });
    await call('POST', '/v1/locks/other/acquire', { lease: await leaseOf(call) });
    await call('PUT', '/v1/config/other/key', { value: 1 });
    expect(await browse('sessions', limited)).toMatchObject({ total: 1, items: [{ keys: [`locks/own/${lease}`] }] });
    expect(await browse('locks', limited)).toMatchObject({ total: 1, items: [{ name: 'own' }] });
    for (const route of ['settings', 'changes']) expect(await browse(route, limited)).toEqual({ total: 0, items: [] });
  });
});

it.each([
  ['locks?limit=201', 'limit'],
  ['locks?offset=-1', 'offset'],
  ['locks?search=a&search=b', 'search'],
  ['queue?space=keys&name=a', 'space'],
  [`setting?path=a/${'é'.repeat(300)}`, 'path'],
])('refuses bad input, case %#', async (route, field) => {
  expect(await browse(route)).toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(field) });
});
