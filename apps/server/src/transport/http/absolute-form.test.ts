import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

type Headers = Readonly<Record<string, string>>;

const BROWSER = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64)' };
const UPGRADE = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
};

let node: MemoryNode;
const tokens: Record<string, Headers> = { nobody: {} };

beforeAll(async () => {
  node = await startMemoryNode();
  for (const key of ['a/b', 'hidden/b', '-']) await callNode(node.url, 'PUT', `/v1/kv/-?key=${key}`, { value: key });
  const grants = [{ permission: 'read', resource: 'key', name: 'a/' }];
  expect(await callNode(node.url, 'PUT', '/v1/auth/roles/reader', { grants })).toMatchObject({ status: 200 });
  for (const role of ['admin', 'reader']) {
    const { body } = await callNode(node.url, 'POST', '/v1/auth/tokens', { identity: role, roles: [role] });
    tokens[role] = { authorization: `Bearer ${String(body['token'])}` };
  }
  expect(await callNode(node.url, 'POST', '/v1/auth/enable', {}, tokens['admin'])).toMatchObject({ status: 200 });
});
afterAll(() => node.stop());

/** Always connects to the node, whichever host the target names. */
async function send(method: string, path: string, headers: Headers): Promise<object> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(node.url, { method, path, headers, agent: false }, resolve)
      .on('upgrade', (upgraded, socket) => (socket.destroy(), resolve(upgraded)))
      .on('error', reject)
      .end();
  });
  const { statusCode: status, headers: received } = response;
  const body = status === 101 ? '' : (await text(response)).replace(/"sid":"[^"]*"/, '');
  return { status, body, location: received.location, type: received['content-type'] };
}

describe('a request target in absolute form', () => {
  it.each<[string, string, number, Headers?]>([
    ['reader', 'GET /v1/kv/a/b', 200],
    ['reader', 'GET /v1/kv/a/b', 200, { expect: '100-continue' }],
    ['reader', 'GET /v1/kv/-?key=a/b', 200],
    ['reader', 'GET /v1/kv/a%2Fb#c', 200],
    ['reader', 'GET /v1/kv/a/../hidden/b', 404],
    ['reader', 'GET /v1/kv/a/b/', 400],
    ['reader', 'GET /v1/kv/hidden/b', 403],
    ['reader', 'DELETE /v1/kv/a/b', 403],
    ['nobody', 'GET /v1/kv/a/b', 401],
    ['admin', 'GET /v1/locks/a/b/history', 200],
    ['admin', 'GET /v1/elections/a/b', 200],
    ['admin', 'GET /v1/config/app/Watch', 404],
    ['admin', 'GET //v1/kv/a/b', 404],
    ['nobody', 'GET /docs/', 200],
    ['nobody', 'GET /healthz', 200, { ...BROWSER, host: 'unknown.example' }],
    ['nobody', 'GET /socket.io/?EIO=4&transport=polling', 200],
    ['nobody', 'GET /socket.io/?EIO=4&transport=websocket', 101, UPGRADE],
  ])('is treated like its origin form: %s, %s', async (caller, route, status, extra = {}) => {
    const [method = '', path = ''] = route.split(' ');
    const headers = { host: new URL(node.url).host, ...tokens[caller], ...extra };
    const twin = await send(method, path, headers);
    expect(twin).toMatchObject({ status });
    for (const scheme of ['http', 'HTTPS'])
      expect(await send(method, `${scheme}://${headers.host}${path}`, headers)).toEqual(twin);
  });

  it('has the path / if it names none', async () => {
    expect(await send('GET', `${node.url}?a=/v1/kv`, {})).toEqual(await send('GET', '/?a=/v1/kv', {}));
  });

  it('overrides the Host header in the check of browser requests', async () => {
    const twin = await send('GET', '/v1/kv/a', { ...BROWSER, host: 'unknown.example' });
    expect(twin).toMatchObject({ status: 401, body: expect.stringContaining('DNS rebinding') });
    expect(await send('GET', 'http://localhost@unknown.example/v1/kv/a', BROWSER)).toEqual(twin);
  });
});
