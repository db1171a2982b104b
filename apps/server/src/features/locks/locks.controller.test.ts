import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '@latchkey/sdk';
import { EventStreamReader } from '../../test-support/event-stream-reader.js';
import { callNode, leaseOf, queueLength, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

let node: MemoryNode;
const call: HttpCall = (...parameters) => callNode(node.url, ...parameters);
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

describe('lock kinds over HTTP', () => {
  it('shares a lock, evicts one reader or all, and tells why each hold ended', async () => {
    const path = '/v1/locks/shop/catalog';
    const lease = await leaseOf(call);
    const tokens: unknown[] = [];
    for (const caller of [undefined, 'x', 'y', 'z'])
      tokens.push((await call('POST', `${path}/acquire`, { lease, mode: 'shared', caller })).body['fencingToken']);
    expect(await call('POST', `${path}/acquire`, { lease })).toMatchObject({ status: 400 });
    const writing = call('POST', `${path}/acquire`, { lease: await leaseOf(call), waitMs: 60_000 });
    await queueLength(call, path, 1);
    await call('POST', `${path}/release`, { lease });
    await call('DELETE', path, undefined, { 'if-match': String(tokens[2]) });
    expect((await call('GET', path)).body).toMatchObject({ holders: [{ caller: 'x' }, { caller: 'z' }] });
    await call('DELETE', path);
    expect((await writing).status).toBe(200);
    expect((await call('GET', `${path}/history`)).body['holds']).toMatchObject(
      [null, 'forced', 'forced', 'forced', 'released'].map((endReason) => ({ endReason })),
    );
  });

  it('refuses conflicting permits, impossible weights and deadlocks', async () => {
    const lease = await leaseOf(call);
    const acquire = async (body: object): Promise<Record<string, unknown>> =>
      (await call('POST', '/v1/locks/pool/acquire', { lease, permits: 2, caller: 'b', ...body })).body;
    const { fencingToken } = await acquire({ weight: 2, caller: 'a' });
    expect(await acquire({})).toMatchObject({ code: 'LOCK_HELD' });
    expect(await acquire({ permits: 3 })).toMatchObject({ code: 'PERMITS_MISMATCH' });
    expect(await acquire({ weight: 3 })).toMatchObject({ details: { field: 'weight' } });
    expect(await acquire({ waitMs: 1_000, holding: [fencingToken] })).toMatchObject({
      code: 'DEADLOCK',
      details: { cycle: ['pool'] },
    });
  });

  it('takes several locks, and releases all through any one', async () => {
    const lease = await leaseOf(call);
    for (const names of [[], 'a', [1], ['a', null]])
      expect((await call('POST', '/v1/locks/-/acquire-all', { lease, names })).status).toBe(400);
    await call('POST', '/v1/locks/-/acquire-all', { lease, names: ['all/1', 'all/2'] });
    expect((await call('GET', '/v1/locks?prefix=all/')).body['locks']).toHaveLength(2);
    await call('POST', '/v1/locks/all/2/release', { lease });
    expect((await call('GET', '/v1/locks?prefix=all/')).body).toEqual({ locks: [] });
  });

  it('does not round a number in an owner that was written as a key', async () => {
    const lease = await leaseOf(call);
    const value = '{"owner":1234567890123456789}';
    await call('PUT', `/v1/kv/locks/raw/${lease}?lease=${lease}`, { value });
    expect((await call('GET', '/v1/locks/raw')).body).toMatchObject({ holders: [{ owner: value }] });
  });
});

it('runs an election between HTTP and SDK candidates', async () => {
  const path = '/v1/elections/jobs/münchen';
  const lease = await leaseOf(call);
  await using client = await connect({ endpoints: [node.url] });
  const stream = await EventStreamReader.open(`${node.url}${path}/watch`);
  onTestFinished(() => stream.close());
  await call('POST', `${path}/campaign`, { lease, value: { host: 'a' } });
  await stream.until(2);
  await call('POST', `${path}/proclaim`, { lease, value: 'ready' });
  await stream.until(3);
  expect(await client.election('jobs/münchen').leader()).toMatchObject({ value: 'ready', lease });
  const next = client.election('jobs/münchen').campaign('sdk');
  await vi.waitFor(
    async () =>
      expect((await call('GET', path)).body).toMatchObject({ leader: { lease }, candidates: [{ value: 'sdk' }] }),
    10_000,
  );
  await call('POST', `${path}/resign`, { lease });
  await next;
  expect((await call('POST', `${path}/proclaim`, { lease, value: 1 })).body).toMatchObject({ code: 'LOCK_NOT_HELD' });
  expect(await call('POST', `${path}/campaign`, { lease })).toMatchObject({
    status: 409,
    body: { details: { leader: { value: 'sdk' } } },
  });
  expect((await call('POST', `${path}/campaign`, { lease, waitMs: 1 })).body).toMatchObject({
    code: 'LOCK_WAIT_TIMEOUT',
    details: { leader: { value: 'sdk' }, holder: { owner: 'sdk' } },
  });
  expect((await stream.until(4)).map(({ data }) => data['leader'])).toMatchObject([
    null,
    { value: { host: 'a' } },
    { value: 'ready' },
    { value: 'sdk' },
  ]);
});
