import { request, type IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllowedOrigins } from '../settings/allowed-origins.js';
import { startMemoryNode, type MemoryNode } from '../test-support/memory-node.js';

type Headers = Readonly<Record<string, string>>;
type Answer = { status: number | undefined; headers: IncomingMessage['headers']; body: string };

const LISTED = 'https://app.example';
const READ = 'GET /v1/kv';
const WRITE = 'DELETE /v1/kv/a';
const REFUSED = { status: 401, body: expect.stringContaining('LATCHKEY_ALLOWED_ORIGINS') };

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode({ LATCHKEY_ALLOWED_ORIGINS: LISTED, LATCHKEY_PEERS: 'n1=http://member.example:1' });
});
afterAll(() => node.stop());

/** Not `fetch`, which does not let a caller set `Host`. */
async function browse(route: string, extra: Headers, url = node.url): Promise<Answer> {
  const [method, path] = route.split(' ');
  const headers = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64)', ...extra };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${url}${path}`, { method, headers }, resolve).on('error', reject).end();
  });
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

describe('LATCHKEY_ALLOWED_ORIGINS', () => {
  it('is normalized to what browsers send', () => {
    expect(parseAllowedOrigins(' HTTPS://App.Example:443/,\nhttp://[::1]:80 capacitor://localhost,')).toEqual([
      LISTED,
      'http://[::1]',
      'capacitor://localhost',
    ]);
  });

  it.each(['app.example', 'localhost:3000', 'https://app.example/ui', 'https://*.example', 'null', 'http://a:b'])(
    'refuses %s',
    (entry) => {
      expect(() => parseAllowedOrigins(entry)).toThrow(/LATCHKEY_ALLOWED_ORIGINS.*is not an origin/);
    },
  );

  it('allows every page with *', async ({ onTestFinished }) => {
    const open = await startMemoryNode({ LATCHKEY_ALLOWED_ORIGINS: '*' });
    onTestFinished(() => open.stop());
    expect(await browse(WRITE, { origin: 'http://other.example' }, open.url)).toMatchObject({
      status: 200,
      headers: { 'access-control-allow-origin': '*' },
    });
  });
});

describe('a page of another origin', () => {
  it.each([
    [READ, 200],
    [WRITE, 200],
    ['OPTIONS /v1/kv/a', 204],
    ['GET /v1/backup', 200],
    ['GET /v1/kv/a/b/', 400],
  ])('may read the response to %s if it is listed', async (route, status) => {
    expect(await browse(route, { origin: LISTED, 'sec-fetch-site': 'cross-site' })).toMatchObject({
      status,
      headers: { 'access-control-allow-origin': LISTED },
    });
  });

  it.each(['http://app.example', `${LISTED}:8443`, `${LISTED}.example`, 'http://localhost:1', 'null'])(
    'is refused at %s',
    async (origin) => {
      for (const route of [READ, WRITE])
        expect(await browse(route, { origin, 'sec-fetch-site': 'same-site' })).toMatchObject(REFUSED);
      expect((await browse('OPTIONS /v1/kv/a', { origin })).headers).not.toHaveProperty('access-control-allow-origin');
    },
  );
});

describe('a page served by the node', () => {
  it.each([`${hostname().toLowerCase()}:8080`, 'member.example', 'app.example', '[::1]:8080'])(
    'works under a known name (%#)',
    async (host) => {
      const origin = `http://${host}`;
      expect(await browse(READ, { host })).toMatchObject({ status: 200 });
      for (const hint of [{ host }, { 'x-forwarded-host': host }, { 'sec-fetch-site': 'same-origin' }])
        expect(await browse(WRITE, { origin, ...hint })).toMatchObject({ status: 200 });
    },
  );

  it('is refused under an unknown name, whatever headers it adds', async () => {
    const headers = {
      host: 'other.example',
      'x-forwarded-host': 'localhost',
      'sec-fetch-site': 'same-origin',
      authorization: 'Bearer ignored-while-authentication-is-off',
    };
    for (const route of [READ, 'GET /v1/backup', 'GET /v1/kv?prefix=/ui'])
      expect(await browse(route, headers)).toMatchObject(REFUSED);
    expect(await browse(WRITE, { ...headers, origin: 'http://other.example' })).toMatchObject(REFUSED);
    for (const route of ['GET /docs', 'GET /v1/auth'])
      expect(await browse(route, headers)).toMatchObject({ status: 200 });
  });

  it('works under an unknown name with a valid token', async () => {
    const { token } = JSON.parse((await browse('POST /v1/auth/enable', {})).body);
    const page = { host: 'other.example', origin: 'http://other.example' };
    for (const route of [READ, WRITE, 'GET /v1/backup']) {
      expect(await browse(route, page)).toMatchObject(REFUSED);
      expect(await browse(route, { ...page, authorization: 'Bearer wrong' })).toMatchObject({ status: 401 });
      expect(await browse(route, { ...page, authorization: `Bearer ${token}` })).toMatchObject({ status: 200 });
    }
  });
});
