import { once } from 'node:events';
import {
  Agent,
  createServer,
  get,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
} from 'node:http';
import { gzipSync } from 'node:zlib';
import { io } from 'socket.io-client';
import { describe, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { EventStreamReader } from '../../../../apps/server/src/test-support/event-stream-reader.js';
import { leaseOf, queueLength } from '../../../../apps/server/src/test-support/http-call.js';
import { MAX_BODY_BYTES } from '../../../../apps/server/src/connections/uploads/request-body.js';
import { chances } from '../../../support/chances.js';
import { Fronts } from './fronts.js';
import { exchange, sendRaw } from './raw-http.js';

const SEED = 84;
const REQUESTS = 300;
const MIB = 1024 * 1024;
const PAGE = 'https://app.example';
const METHODS = ['GET', 'GET', 'PUT', 'PUT', 'POST', 'DELETE', 'HEAD', 'OPTIONS'];
const PATHS = [
  '/v1/kv/a',
  '/v1/kv/a',
  '/v1/kv/%C3%BC/../b',
  '/v1/kv/%zz',
  '/v1/kv?prefix=a',
  '/v1/txn',
  '/ui',
  '/ui/',
  '/none',
  '/healthz',
  '/readyz?x',
  'http://localhost/v1/kv/a',
];
const HEADERS: OutgoingHttpHeaders[] = [
  {},
  {},
  { origin: PAGE },
  { origin: 'https://other.example' },
  { origin: 'https://localhost', host: 'inner', 'x-forwarded-host': 'localhost' },
  { host: 'other.example', 'user-agent': 'Mozilla/5.0' },
  { 'sec-fetch-site': 'cross-site' },
  { connection: 'close' },
  { connection: 'upgrade', upgrade: 'h2c' },
  { 'If-Match': ['"1"', '"2"'] },
  { 'content-encoding': 'ü' },
  { 'content-encoding': 'gzip' },
  { expect: '100-continue' },
];
const BODIES = [
  '',
  '{"value":"ü"}',
  '{"value":"x"}',
  '{',
  gzipSync('{"value":"z"}'),
  `{"value":"${'x'.repeat(200_000)}"}`,
  'x'.repeat(MAX_BODY_BYTES + 1),
].map((body) => Buffer.from(body));

describe.concurrent('a client of a standby', () => {
  it('gets the same responses to generated requests as a client of an active process', async (test) => {
    const fronts = new Fronts(test);
    const variables = { LATCHKEY_ALLOWED_ORIGINS: PAGE };
    const [{ standby }, twin] = [await fronts.pair(variables), await fronts.open(variables)];
    await twin.serve();
    const agent = new Agent({ keepAlive: true });
    const chance = chances(SEED);
    const pick = <Item>(items: readonly Item[]): Item | undefined => items[chance(items.length)];
    const statuses = new Set<unknown>();
    for (let count = 0; count < REQUESTS; count += 1) {
      const method = pick(METHODS);
      const body = method?.startsWith('P') === true ? pick(BODIES) : undefined;
      const framing = body && pick([{ 'content-length': body.length }, { 'transfer-encoding': 'chunked' }]);
      const options = { method, path: pick(PATHS), headers: { ...pick(HEADERS), ...framing } };
      // A standby's own routes have no entity tags.
      const isProbe = /healthz|readyz/.test(options.path ?? '');
      if (isProbe && 'If-Match' in options.headers) continue;
      const [forwarded, direct] = await Promise.all(
        [standby, twin].map(async ({ url }) => {
          const { status, headers, body: text } = await exchange(url, { ...options, agent }, body);
          return { status, text, headers: { ...headers, date: '', ...(isProbe && { etag: '' }) } };
        }),
      );
      test.expect(forwarded, JSON.stringify(options)).toEqual(direct);
      statuses.add(direct?.status);
    }
    test.expect([...statuses]).toEqual(test.expect.arrayContaining([200, 204, 400, 401, 404, 413]));
  });

  it('gets the same responses to pipelined, old and malformed requests', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    const last = 'Host: localhost\r\nConnection: close\r\n\r\n';
    const pipelined = ['/v1/kv/a', '/healthz', '/none'].map(
      (path) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`,
    );
    for (const text of [
      `${pipelined.join('').repeat(20)}GET /v1/kv/b HTTP/1.1\r\n${last}`,
      'GET /v1/kv/a HTTP/1.0\r\n\r\n',
      `POST /v1/leases HTTP/1.1\r\n${last}`,
      `GET /v1/kv/ü HTTP/1.1\r\n${last}`,
      `GET / HTTP/1.1\r\nLong: ${'x'.repeat(20_000)}\r\n${last}`,
      `PUT /v1/kv/a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n${last}no chunk\r\n`,
      'GET /socket.io/ HTTP/1.1\r\nHost: localhost\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      'nonsense\r\n\r\n',
    ]) {
      const [forwarded, direct] = await Promise.all(
        [standby, active].map(async ({ port }) => (await sendRaw(port, text)).replaceAll(/^(Date|etag): .*\r\n/gm, '')),
      );
      test.expect(direct).toMatch(/^HTTP/);
      test.expect(forwarded).toBe(direct);
    }
  });

  it('uses the SDK, an event stream and a backup', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    await using client = await connect({ endpoints: [standby.url], requestTimeoutMs: 60_000 });
    const stream = await EventStreamReader.open(`${standby.url}/v1/watch?prefix=`);
    const value = 'v'.repeat(MIB / 4);
    await client.kv.put('large', value);
    test.expect((await client.kv.get('large'))?.text()).toBe(value);
    await test.expect.poll(() => JSON.stringify(stream.events).length).toBeGreaterThan(value.length);
    stream.close();
    const [forwarded, direct] = [await fetch(`${standby.url}/v1/backup`), () => fetch(`${active.url}/v1/backup`)];
    test.expect(forwarded.status).toBe(200);
    test.expect((await forwarded.arrayBuffer()).byteLength).toBe((await (await direct()).arrayBuffer()).byteLength);
  });

  it('leaves the queue of a lock when it disconnects', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    await active.call('POST', '/v1/locks/a/acquire', { lease: await leaseOf(active.call) });
    const aborter = new AbortController();
    const body = JSON.stringify({ lease: await leaseOf(standby.call), waitMs: 600_000 });
    const waiting = exchange(`${standby.url}/v1/locks/a/acquire`, { method: 'POST', signal: aborter.signal }, body);
    await queueLength(active.call, '/v1/locks/a', 1);
    aborter.abort();
    await test.expect(waiting).rejects.toThrow('aborted');
    await queueLength(active.call, '/v1/locks/a', 0);
    test.expect((await active.call('GET', '/v1/locks/a')).body['holders']).toHaveLength(1);
  });

  it('uses Socket.IO, also with the polls of one session spread over both processes', async (test) => {
    const { active, standby } = await new Fronts(test).pair();
    const socket = io(standby.url, { reconnection: false });
    test.onTestFinished(() => void socket.close());
    await test.expect.poll(() => socket.io.engine.transport.name).toBe('websocket');
    test.expect(await socket.emitWithAck('lease:grant', { ttlMs: 60_000 })).toMatchObject({ ok: true });

    const opening = '/socket.io/?EIO=4&transport=polling';
    const session = `${opening}&sid=${JSON.parse((await exchange(standby.url + opening)).body.slice(1)).sid}`;
    await exchange(active.url + session, { method: 'POST' }, '40');
    test.expect((await exchange(standby.url + session)).body).toMatch(/^40/);
    await exchange(standby.url + session, { method: 'POST' }, '421["lease:grant",{"ttlMs":60000}]');
    await test.expect.poll(async () => (await exchange(active.url + session)).body).toContain('431[{"ok":true');
  });

  it('slows the sender down when it does not read, and sees a response that is cut off as broken', async (test) => {
    const fronts = new Fronts(test);
    const [active, standby] = [await fronts.open(), await fronts.open()];
    let sentMib = 0;
    const pour = (response: ServerResponse): void =>
      void response.write(Buffer.alloc(MIB), (error) => error ?? (++sentMib < 256 && pour(response)));
    const server = createServer((_request, response) => pour(response));
    test.onTestFinished(() => void server.close());
    active.front.serve(server);
    await standby.follow(active.front.contact);
    const response = await new Promise<IncomingMessage>((resolve) => get(standby.url, resolve));
    let before = -1;
    await test.expect.poll(() => before === (before = sentMib), { interval: 300 }).toBe(true);
    // The kernel's buffers of two connections.
    test.expect(sentMib).toBeLessThan(100);
    server.closeAllConnections();
    await test.expect(once(response.resume(), 'end')).rejects.toThrow('aborted');
  });
});
