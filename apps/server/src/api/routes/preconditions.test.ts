import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode, leaseOf, queueLength, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const call: HttpCall = (...request) => callNode(node.url, ...request);
const etagOf = async (path: string): Promise<string> =>
  (await fetch(node.url + path, { method: 'HEAD' })).headers.get('etag') ?? '';

describe.each(['/v1/kv/guarded', '/v1/config/app/guarded'])('preconditions on %s', (path) => {
  // TAG stands for the ETag of the existing key.
  it.each([
    [{ 'if-none-match': '*' }, 412, 200],
    [{ 'if-match': '*' }, 200, 412],
    [{ 'if-match': 'TAG' }, 200, 412],
    [{ 'if-match': '"1", "a,b", TAG' }, 200, 412],
    [{ 'if-match': 'W/TAG' }, 412, 412],
    [{ 'if-none-match': '"1", W/TAG' }, 412, 200],
    [{ 'if-none-match': '"1"' }, 200, 200],
    [{ 'if-match': '*', 'if-none-match': '"1"' }, 200, 412],
    [{ 'if-match': 'TAG', 'if-none-match': '*' }, 412, 412],
    [{ 'if-match': '' }, 400, 400],
    [{ 'if-match': 'TAG junk' }, 400, 400],
    [{ 'if-match': '"1",'.repeat(33) }, 400, 400],
    [{ 'if-unmodified-since': 'Sat, 01 Jan 2000 00:00:00 GMT' }, 400, 400],
  ])('%j gives %i for an existing key and %i for a missing one', async (template, existing, missing) => {
    for (const [method, body] of [
      ['PUT', { value: 'new' }],
      ['DELETE', undefined],
    ] as const) {
      await call('PUT', path, { value: 'old' });
      const tag = await etagOf(path);
      const headers = Object.fromEntries(
        Object.entries(template).map(([name, value]) => [name, value.replace('TAG', tag)]),
      );
      expect((await call(method, path, body, headers)).status).toBe(existing);
      expect((await call('GET', path)).body['value']).toBe(existing === 200 ? body?.value : 'old');
      await call('DELETE', path);
      expect((await call(method, path, body, headers)).status).toBe(missing);
    }
  });
});

describe('conditional reads', () => {
  it.each(['/v1/kv/config/read/a', '/v1/config/read/a', '/v1/config/read', '/v1/kv'])(
    '%s is 304 until it changes',
    async (path) => {
      await call('PUT', '/v1/config/read/a', { value: 1 });
      const tag = await etagOf(path);
      const statuses = (): Promise<number[]> =>
        Promise.all(
          ['if-none-match', 'if-match'].map(
            async (name) => (await fetch(node.url + path, { headers: { [name]: tag } })).status,
          ),
        );
      expect(await statuses()).toEqual([304, 200]);
      await call('PUT', '/v1/config/read/a', { value: 2 });
      expect(await statuses()).toEqual([200, 412]);
    },
  );
});

describe('a route without preconditions', () => {
  it.each([
    ['POST', '/v1/txn'],
    ['POST', '/v1/locks/a/release'],
    ['DELETE', '/v1/leases/00000000000000ff'],
    ['DELETE', '/v1/members/n2'],
    ['GET', '/v1/backup'],
  ])('%s %s refuses them', async (method, path) => {
    for (const [field, value] of [
      ['If-Match', '"7"'],
      ['If-None-Match', '*'],
    ] as const)
      expect(await call(method, path, undefined, { [field]: value })).toMatchObject({
        status: 400,
        body: { details: { field } },
      });
  });
});

describe('a forced release with If-Match', () => {
  it('evicts only the holder with that token, once, however many requests race', async () => {
    const path = '/v1/locks/raced';
    const token = Number((await call('POST', `${path}/acquire`, { lease: await leaseOf(call) })).body['fencingToken']);
    const waiter = call('POST', `${path}/acquire`, { lease: await leaseOf(call), waitMs: 60_000 });
    await queueLength(call, path, 1);
    const ofWaiter = { 'if-match': `"${token + 1}"`, 'idempotency-key': 'waiter' };
    expect(await call('DELETE', path, undefined, ofWaiter)).toMatchObject({
      status: 412,
      body: { details: { fencingToken: token } },
    });
    const headers = { 'if-match': await etagOf(path) };
    const raced = await Promise.all([1, 2, 3, 4].map(() => call('DELETE', path, undefined, headers)));
    expect(raced.map(({ status }) => status).sort((a, b) => a - b)).toEqual([200, 412, 412, 412]);
    expect((await waiter).body['fencingToken']).toBe(token + 1);
    expect(await etagOf(path)).toBe(`"${token + 1}"`);
    expect((await call('DELETE', path, undefined, { 'if-none-match': '*' })).status).toBe(412);
    for (const status of [200, 412])
      expect((await call('DELETE', path, undefined, { 'if-match': '*' })).status).toBe(status);
  });

  it.each(['00000000000000ab', 'cd'])(
    'repeats its response under an idempotency key (queue key %s)',
    async (spelling) => {
      const id = spelling.padStart(16, '0');
      await call('POST', '/v1/leases', { id, ttlMs: 60_000 });
      await call('PUT', `/v1/kv/locks/retried/${spelling}?lease=${id}`, { value: '' });
      const headers = { 'if-match': await etagOf('/v1/locks/retried'), 'idempotency-key': id };
      const first = await call('DELETE', '/v1/locks/retried', undefined, headers);
      expect(first.body).toMatchObject({ released: true });
      expect(await call('DELETE', '/v1/locks/retried', undefined, headers)).toEqual(first);
    },
  );
});
