import { afterAll, beforeAll, expect, it } from 'vitest';
import { httpCall } from '../../distribution/compatibility/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { LONG_MS, PATIENT, StockClient } from './stock-client.js';

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.start({ storage: 'memory', settings: STEADY_LEADER });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const renew = (node: string, lease: unknown, body?: unknown, token?: string) =>
  httpCall(cluster.url(node), { method: 'PUT', path: `/v1/leases/${String(lease)}/keepalive`, body }, token);
const call = async (method: string, path: string, body?: object, token?: string) => {
  const answer = await httpCall(cluster.url('n1'), { method, path, body }, token);
  expect(answer).toMatchObject({ status: 200 });
  return answer.body;
};
const grant = async (token?: string) => (await call('POST', '/v1/leases', { ttlMs: LONG_MS }, token))['id'];
const lost = async (lease: unknown, holding: unknown[], node = 'n2') =>
  (await renew(node, lease, { holding })).body['lost'];

it.each([
  ['a forced release', 'lock:acquire', { name: 'ü/a' }, '/v1/locks/ü%2Fa'],
  ['a forced read lock', 'lock:acquire', { name: 'b', mode: 'shared', caller: 'x' }, '/v1/locks/b'],
  ['a forced semaphore', 'lock:acquire', { name: 'c', permits: 2, lockDelayMs: 1_000 }, '/v1/locks/c'],
  ['a removed leader', 'election:campaign', { name: 'd' }, '/v1/elections/d'],
  ['a deleted key', 'lock:acquire', { name: 'e' }, '/v1/kv/locks%2Fe%2FLEASE'],
])('a keepalive on any node reports %s, and no token that is held', async (cause, event, fields, path) => {
  const client = await StockClient.connect(cluster.url('n1'));
  const lease = await client.lease();
  const kept = (await client.call('lock:acquire', { name: cause, lease }))['fencingToken'];
  const token = (await client.call(event, { ...fields, lease }))['fencingToken'];
  const holding = [kept, token];
  for (const id of cluster.ids) expect((await renew(id, lease, { holding })).body['lost']).toEqual([]);
  await httpCall(cluster.url('n2'), { method: 'DELETE', path: path.replace('LEASE', String(lease)) });
  for (const id of cluster.ids) expect((await renew(id, lease, { holding })).body['lost']).toEqual([token]);
  expect(await client.call('lease:keepalive', { id: lease, holding })).toMatchObject({ lost: [token] });
  expect((await renew('n1', lease)).body).toEqual(expect.not.objectContaining({ lost: expect.anything() }));
});

it.each(['/v1/locks/all-b', '/v1/kv/locks%2Fall-a%2FLEASE.x'])(
  'reports the token of a lockAll after DELETE %s',
  async (path) => {
    const lease = await grant();
    const { fencingToken } = await call('POST', '/v1/locks/-/acquire-all', {
      lease,
      names: ['all-a', 'all-b'],
      caller: 'x',
    });
    expect(await lost(lease, [fencingToken])).toEqual([]);
    await call('DELETE', path.replace('LEASE', String(lease)));
    expect(await lost(lease, [fencingToken, fencingToken])).toEqual([fencingToken]);
  },
);

it('counts a token as held only while its lease leads', async () => {
  const [first, second] = [await grant(), await grant()];
  const path = '/v1/elections/cron';
  const { fencingToken } = await call('POST', `${path}/campaign`, { lease: first });
  const elected = call('POST', `${path}/campaign`, { lease: second, waitMs: LONG_MS });
  await expect
    .poll(async () => (await call('GET', path))['candidates'], PATIENT)
    .toContainEqual(expect.objectContaining({ lease: second }));
  const waiting = (await call('GET', `/v1/kv/elections%2Fcron%2F${String(second)}`))['createRevision'];
  const both = [fencingToken, waiting];
  await call('POST', `${path}/proclaim`, { lease: first, value: 2 });
  expect([await lost(first, both), await lost(second, both)]).toEqual([[waiting], both]);
  await call('POST', `${path}/resign`, { lease: first });
  await elected;
  expect([await lost(first, both), await lost(second, both)]).toEqual([both, [fencingToken]]);
});

it('is answered correctly by a follower that missed the grant and the release', { tags: ['posix'] }, async () => {
  const [leader, follower] = [cluster.url(await cluster.leader()), await cluster.follower()];
  const lease = await grant();
  const acquire = async () =>
    (await httpCall(leader, { method: 'POST', path: '/v1/locks/late/acquire', body: { lease } })).body['fencingToken'];
  const old = await acquire();
  cluster.pauseNode(follower);
  await httpCall(leader, { method: 'DELETE', path: '/v1/locks/late' });
  const answer = lost(lease, [old, await acquire()], follower);
  cluster.resumeNode(follower);
  expect(await answer).toEqual([old]);
});

it('takes null for no tokens, and as many as the limit', async () => {
  const lease = await grant();
  const client = await StockClient.connect(cluster.url('n1'));
  expect(await client.call('lease:keepalive', { id: lease, holding: null })).not.toHaveProperty('lost');
  for (const body of [undefined, {}, { holding: null }]) expect((await renew('n1', lease, body)).status).toBe(200);
  for (const body of [null, [], 3]) expect((await renew('n1', lease, body)).status).toBe(400);
  expect(
    await lost(
      lease,
      Array.from({ length: 10_000 }, (_, index) => index + 1),
    ),
  ).toHaveLength(10_000);
  expect(await client.errorOf('lease:keepalive', { id: lease, holding: 3 })).toMatchObject({
    details: { field: 'holding' },
  });
});

it.each([[3], [[0]], [['3']], [[1.5]], [Array.from({ length: 10_001 }, () => 1)]])(
  'refuses bad input %#',
  async (holding) => {
    expect(await renew('n1', '00000000000000aa', { holding })).toMatchObject({
      status: 400,
      body: { details: { field: 'holding' } },
    });
  },
);

// Last, because it turns authentication on.
it('tells the owner of the lease, even without a grant, and nobody else', async () => {
  const admin = String((await call('POST', '/v1/auth/enable'))['token']);
  await call('PUT', '/v1/auth/roles/worker', { grants: [{ permission: 'lock', resource: 'lock', name: '*' }] }, admin);
  const issue = async (identity: string) =>
    String((await call('POST', '/v1/auth/tokens', { identity, roles: ['worker'] }, admin))['token']);
  const [owner, other] = [await issue('owner'), await issue('other')];
  const lease = await grant(owner);
  const holding = [(await call('POST', '/v1/locks/mine/acquire', { lease }, owner))['fencingToken']];
  expect(await renew('n1', lease, { holding }, other)).toMatchObject({ status: 403 });
  await call('PUT', '/v1/auth/roles/worker', { grants: [] }, admin);
  expect((await renew('n1', lease, { holding }, owner)).body['lost']).toEqual([]);
  await call('DELETE', '/v1/locks/mine', undefined, admin);
  expect((await renew('n1', lease, { holding }, owner)).body['lost']).toEqual(holding);
});
