import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { StockClient } from '../../../../../test/e2e/socket-api/stock-client.js';
import { callNode, leaseOf, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';
import { ApiRequests } from '../../api/requests/api-requests.js';

let node: MemoryNode;
const call: HttpCall = (...parameters) => callNode(node.url, ...parameters);
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const acquire = async (name: string, body: object): Promise<unknown> =>
  (await call('POST', `/v1/locks/${name}/acquire`, body)).body['fencingToken'];
const holdersOf = async (name: string): Promise<unknown> => (await call('GET', `/v1/locks/${name}`)).body['holders'];

type Release = (name: string, body: object, idempotencyKey: string) => Promise<unknown>;

describe.each<[string, Release]>([
  ['http', (name, body, key) => call('POST', `/v1/locks/${name}/release`, body, { 'idempotency-key': key })],
  [
    'socket',
    async (name, body, idempotencyKey) =>
      (await StockClient.connect(node.url)).call('lock:release', { name, ...body, idempotencyKey }),
  ],
])('a release through the %s API', (api, release) => {
  it('ends only the hold of its caller', async () => {
    const [name, lease] = [`callers-${api}`, await leaseOf(call)];
    const fencingToken = await acquire(name, { lease, mode: 'shared' });
    await acquire(name, { lease, mode: 'shared', caller: 'x' });
    await release(name, { lease, caller: 'x' }, name);
    expect(await holdersOf(name)).toMatchObject([{ fencingToken }]);
  });

  it('does not end a later hold when it is repeated', async () => {
    const [name, lease] = [`repeated-${api}`, await leaseOf(call)];
    await acquire(name, { lease });
    await release(name, { lease }, name);
    const fencingToken = await acquire(name, { lease });
    await release(name, { lease }, name);
    expect(await holdersOf(name)).toMatchObject([{ fencingToken }]);
  });
});

it('keeps the lock of an expired lease from others during its lock delay', async () => {
  const lease = await leaseOf(call);
  await acquire('delayed', { lease, lockDelayMs: 60_000 });
  expect(await call('PUT', `/v1/leases/${lease}/ttl`, { ttlMs: 100 })).toMatchObject({ status: 200 });
  await expect.poll(async () => (await call('GET', `/v1/leases/${lease}`)).status).toBe(404);
  const refusal = await call('POST', '/v1/locks/delayed/acquire', { lease: await leaseOf(call) });
  expect(refusal.body).toMatchObject({ code: 'LOCK_HELD' });
});

it('tells an evicted holder in the response to its keepalive', async () => {
  const lease = await leaseOf(call);
  const holding = [await acquire('evicted', { lease })];
  await call('DELETE', '/v1/locks/evicted');
  expect((await call('PUT', `/v1/leases/${lease}/keepalive`, { holding })).body['lost']).toEqual(holding);
});

describe('a holder that changes between the read and the write of one request', () => {
  /** Such a request authorizes its write after it has read the holder. */
  function beforeTheWrite(change: () => Promise<void>): void {
    const spy = vi.spyOn(ApiRequests.prototype, 'authorize').mockImplementationOnce(change);
    onTestFinished(() => spy.mockRestore());
  }

  it.each([undefined, 'x'])('is not evicted by If-Match with the earlier token (caller %s)', async (caller) => {
    const [name, holder] = [`raced-${caller}`, { lease: await leaseOf(call), caller }];
    let fencingToken = await acquire(name, holder);
    beforeTheWrite(async () => {
      await call('POST', `/v1/locks/${name}/release`, holder);
      fencingToken = await acquire(name, holder);
    });
    const refusal = await call('DELETE', `/v1/locks/${name}`, undefined, { 'if-match': String(fencingToken) });
    expect(refusal.body).toMatchObject({ code: 'REVISION_MISMATCH' });
    expect(await holdersOf(name)).toMatchObject([{ fencingToken }]);
  });

  it('makes a proclamation fail', async () => {
    const [path, lease] = ['/v1/elections/raced', await leaseOf(call)];
    await call('POST', `${path}/campaign`, { lease });
    beforeTheWrite(async () => void (await call('DELETE', path)));
    expect((await call('POST', `${path}/proclaim`, { lease, value: 1 })).body).toMatchObject({ code: 'LOCK_NOT_HELD' });
    expect((await call('GET', path)).body['leader']).toBeNull();
  });
});
