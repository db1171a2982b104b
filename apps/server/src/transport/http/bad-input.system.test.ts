import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { IncomingMessage } from 'node:http';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import { isBrowserUnderName, isForeignOrigin } from '../../admission/foreign-origin.js';
import { callNode, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

const NO_LEASE = '00000000000000ff';

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const call: HttpCall = (...request) => callNode(node.url, ...request);

describe('bad input', () => {
  const lockBody = { lease: NO_LEASE };
  it.each([
    ['PUT', '/v1/kv/a', { value: 7 }, 'value'],
    ['PUT', '/v1/kv/a', {}, 'value'],
    ['PUT', '/v1/kv/a', [], 'body'],
    ['PUT', '/v1/kv/a', 'not json', 'body'],
    ['PUT', '/v1/kv/a', undefined, 'value'],
    ['PUT', '/v1/kv/a', { value: 'x', surprise: 1 }, 'surprise'],
    ['PUT', '/v1/kv/a', '{"value":"x","__proto__":{"y":1}}', '__proto__'],
    ['PUT', '/v1/kv/a', { value: 'x', valueBase64: 'eA==' }, 'valueBase64'],
    ['PUT', '/v1/kv/a', { valueBase64: '%%%' }, 'valueBase64'],
    ['PUT', '/v1/kv/a', { valueBase64: 'eA==e' }, 'valueBase64'],
    ['PUT', '/v1/kv/a', { valueBase64: 'e' }, 'valueBase64'],
    ['PUT', '/v1/kv/a', { value: 'half \ud83d' }, 'value'],
    ['PUT', '/v1/kv/a?lease=zz', { value: 'x' }, 'lease'],
    ['PUT', '/v1/kv/a?color=red', { value: 'x' }, 'color'],
    ['PUT', `/v1/kv/${'k'.repeat(513)}`, { value: 'x' }, 'key'],
    ['GET', `/v1/kv/${'k'.repeat(513)}`, undefined, 'key'],
    ['GET', '/v1/kv/%ff', undefined, 'path'],
    ['GET', '/v1/kv?prefix=caf%E9', undefined, 'query'],
    ['DELETE', '/v1/config/app/a?author=Ren%E9', undefined, 'query'],
    ['GET', '/v1/kv/a?revision=-1', undefined, 'revision'],
    ['GET', '/v1/kv/a?consistency=maybe', undefined, 'consistency'],
    ['GET', '/v1/kv?limit=ten', undefined, 'limit'],
    ['GET', '/v1/kv?limit=1&limit=2', undefined, 'limit'],
    ['GET', '/v1/kv?prefix=a&unknown=1', undefined, 'unknown'],
    ['DELETE', '/v1/kv/a?force=1', undefined, 'force'],
    ['POST', '/v1/txn', { success: [{ op: 'put', key: 'a' }], failure: [] }, 'value'],
    ['POST', '/v1/txn', { success: [{ op: 'put', key: 'a', valueBase64: 'no base64!' }] }, 'valueBase64'],
    ['POST', '/v1/txn', { compare: 'x' }, 'compare'],
    ['POST', '/v1/txn', { otherwise: [] }, 'otherwise'],
    ['POST', '/v1/txn', [], 'body'],
    ['POST', '/v1/compact', { revision: 'all' }, 'revision'],
    ['PUT', '/v1/config/pay/a', {}, 'value'],
    ['PUT', '/v1/config/pay/a', { value: 1, extra: 1 }, 'extra'],
    ['PUT', '/v1/config/no%2Fslash/a', { value: 1 }, 'namespace'],
    ['PUT', '/v1/config/pay/a', '{"value":{"id":1234567890123456789}}', 'body'],
    ['PUT', '/v1/config/pay/a', '{"value":[1e400]}', 'body'],
    ['DELETE', '/v1/config/pay/a?ifRevision=7', undefined, 'ifRevision'],
    ['GET', '/v1/config/pay?recursive=1', undefined, 'recursive'],
    ['POST', '/v1/config/pay/a/rollback', { revision: 0 }, 'revision'],
    ['POST', '/v1/config/pay/a/rollback', {}, 'revision'],
    ['GET', '/v1/watch?fromRevision=soon', undefined, 'fromRevision'],
    ['GET', '/v1/watch?fromRevision=0', undefined, 'fromRevision'],
    ['GET', '/v1/config/pay/watch?from=1', undefined, 'from'],
    ['POST', '/v1/leases', { ttlMs: '5s' }, 'ttlMs'],
    ['POST', '/v1/leases', { ttlMs: 1 }, 'ttlMs'],
    ['POST', '/v1/leases', { ttlMs: 5_000, name: 'x' }, 'name'],
    ['PUT', '/v1/leases/nonsense/keepalive', undefined, 'id'],
    ['GET', '/v1/leases/nonsense', undefined, 'id'],
    ['DELETE', '/v1/leases/nonsense', undefined, 'id'],
    ['POST', '/v1/locks/x/acquire', { ...lockBody, waitMs: -1 }, 'waitMs'],
    ['POST', '/v1/locks/x/acquire', { ...lockBody, mode: 'upgradable' }, 'mode'],
    ['POST', '/v1/locks/x/acquire', { lease: 1 }, 'lease'],
    ['POST', '/v1/locks/x/acquire', { ...lockBody, priority: 1 }, 'priority'],
    ['POST', `/v1/locks/${'n'.repeat(481)}/acquire`, lockBody, 'name'],
    ['POST', '/v1/locks/x/acquire?waitMs=500', lockBody, 'waitMs'],
    ['POST', '/v1/locks/x/release', {}, 'lease'],
    ['DELETE', `/v1/locks/x?lease=${NO_LEASE}`, undefined, 'lease'],
    ['DELETE', '/v1/locks/x', lockBody, 'lease'],
    ['GET', '/v1/locks?all=1', undefined, 'all'],
    ['GET', `/v1/locks/${'n'.repeat(481)}`, undefined, 'name'],
    ['DELETE', `/v1/locks/${'n'.repeat(481)}`, undefined, 'name'],
  ])('%s %s with %j names %s', async (method, path, body, field) => {
    const { status, body: error } = await call(method, path, body);
    expect({ status, error }).toMatchObject({
      status: 400,
      error: { code: 'INVALID_ARGUMENT', retry: 'never', details: { field } },
    });
    expect(error['message']).toBeTypeOf('string');
  });

  it.each([
    [{ 'if-match': 'latest' }, 'If-Match'],
    [{ 'idempotency-key': 'x'.repeat(129) }, 'Idempotency-Key'],
  ])('in the header %j is named', async (headers, field) => {
    expect(await call('PUT', '/v1/kv/a', { value: 'x' }, headers)).toMatchObject({
      status: 400,
      body: { details: { field } },
    });
  });

  it('that is no UTF-8 is not stored as something else', async () => {
    const body = Buffer.from('{"value":"café"}', 'latin1');
    expect((await fetch(`${node.url}/v1/kv/a`, { method: 'PUT', body })).status).toBe(400);
  });

  it('with a text full of quotes that never ends is refused, and does not hold the node up', async () => {
    const body = `[1234567890123456,"${'\\"'.repeat(MAX_VALUE_BYTES)}`;
    expect(await call('PUT', '/v1/kv/a', body)).toMatchObject({ status: 400, body: { code: 'INVALID_ARGUMENT' } });
  });

  it('does not include numbers that can be kept, nor digits in a text', async () => {
    const value = { whole: [1e18, -(2 ** 53)], large: Number.MAX_VALUE, text: '1234567890123456789 "1e400" \\' };
    expect(await call('PUT', '/v1/config/pay/numbers', { value })).toMatchObject({ status: 200 });
    expect((await call('GET', '/v1/config/pay/numbers')).body['value']).toEqual(value);
  });

  it('that is too large says so', async () => {
    const value = await call('PUT', '/v1/kv/a', { value: 'x'.repeat(MAX_VALUE_BYTES + 1) });
    expect(value).toMatchObject({ status: 413, body: { code: 'TOO_LARGE', details: { field: 'value' } } });
    const body = await call('PUT', '/v1/kv/a', { value: 'x'.repeat(4 * 1024 * 1024) });
    expect(body).toMatchObject({ status: 413, body: { code: 'TOO_LARGE', details: { field: 'body' } } });
  });

  it('on a route that does not exist is answered as JSON too', async () => {
    for (const [method, path] of [
      ['GET', '/'],
      ['GET', '/v2/kv'],
      ['PATCH', '/v1/kv/a'],
    ] as const)
      expect(await call(method, path)).toMatchObject({ status: 404, body: { code: 'NOT_FOUND', retry: 'never' } });
  });

  it('from a page of another site may not write', async () => {
    const evil = { origin: 'http://evil.example' };
    expect(await call('PUT', '/v1/kv/a', { value: 'x' }, evil)).toMatchObject({ status: 401 });
    expect(await call('PUT', '/v1/kv/a', { value: 'x' }, { origin: node.url })).toMatchObject({ status: 200 });
    const embedded = (as: string) => ({ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': as });
    for (const as of ['image', 'iframe'])
      expect(await call('GET', '/v1/status', undefined, embedded(as))).toMatchObject({ status: 401 });
    expect(await call('GET', '/v1/status', undefined, embedded('document'))).toMatchObject({ status: 200 });
  });

  it('from a page whose name leads to this node may not write', async () => {
    const request = (host: string) => ({ headers: { host, origin: `http://${host}` } }) as IncomingMessage;
    expect(['127.0.0.1:7301', '[::1]:7301', 'localhost:7301'].map((host) => isForeignOrigin(request(host)))).toEqual([
      false,
      false,
      false,
    ]);
    expect(isForeignOrigin(request('evil.example:7301'))).toBe(true);
  });

  it('from such a page may not read either: the browser names no origin then', () => {
    const request = (host: string, browser = 'Mozilla/5.0 (X11; Linux x86_64)') =>
      ({ headers: { host, 'user-agent': browser } }) as IncomingMessage;
    expect(isBrowserUnderName(request('evil.example:7301'))).toBe(true);
    for (const host of ['127.0.0.1:7301', '[::1]:7301', 'localhost:7301'])
      expect(isBrowserUnderName(request(host)), host).toBe(false);
    expect(isBrowserUnderName(request('latchkey.internal:7301', 'curl/8.5.0'))).toBe(false);
  });

  it('leaves nothing behind and the node alive', async () => {
    expect(await call('GET', '/readyz')).toMatchObject({ status: 200 });
    expect((await call('GET', '/v1/locks/x')).body).toMatchObject({ holders: [], queue: [] });
  });
});
