import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode, leaseOf, queueLength, type HttpCall } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

const LONG_MS = 60_000;
/** Takes several turns to unpack. */
const PADDING = ' '.repeat(2 * 1024 * 1024);

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode();
});
afterAll(() => node.stop());

const call: HttpCall = (...request) => callNode(node.url, ...request);

async function connected(): Promise<Socket> {
  const { hostname, port } = new URL(node.url);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect');
  return socket;
}

/** `POST` with a compressed body. */
function packed(path: string, body: object): Buffer {
  const bytes = gzipSync(JSON.stringify(body) + PADDING);
  const head = [`POST ${path} HTTP/1.1`, 'Host: node', 'Content-Encoding: gzip', `Content-Length: ${bytes.length}`];
  return Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\n\r\n`), bytes]);
}

/** A connection that has had a response, so that its next request may be gathered. */
async function used(): Promise<Socket> {
  const socket = await connected();
  socket.write('GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n');
  await once(socket, 'data');
  return socket;
}

/** The node runs in this process, so it reads them all in one turn. */
async function sendTogether(requests: readonly string[]): Promise<string[]> {
  const sockets = await Promise.all(requests.map(used));
  for (const [at, request] of requests.entries()) sockets[at]?.write(request);
  return Promise.all(sockets.map((socket) => text(socket)));
}

const put = (key: string, body: string, connection = 'close'): string =>
  `PUT /v1/kv/${key} HTTP/1.1\r\nHost: node\r\nConnection: ${connection}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

describe('requests that arrive in one turn', () => {
  it('succeed or fail each by its own body', async () => {
    const bodies = ['{"value":"a"}', '{', '', '{"value":"b"}', `{"value":"${'c'.repeat(100_000)}"}`];
    const responses = await sendTogether(bodies.map((body, at) => put(`together-${at}`, body)));
    expect(responses.map((response) => response.split(' ')[1])).toEqual(['200', '400', '400', '200', '200']);
    expect((await call('GET', '/v1/kv/together-3')).body['value']).toBe('b');
  });

  it('get no refusal for malformed bytes that follow them, because they may be executed', async () => {
    const request = `${put('followed', '{"value":"a"}', 'keep-alive')}junk\r\n`;
    expect(await sendTogether([request, request, request])).toEqual(['', '', '']);
  });
});

describe.each([
  ['new', connected],
  ['used', used],
] as const)('a client that ends its side of a %s connection', (_kind, open) => {
  it.each([1, 3])('gets the responses to %i reads', async (count) => {
    await call('PUT', '/v1/kv/half-closed', { value: 'a' });
    const sockets = await Promise.all([open(), open(), open()]);
    const reads = 'GET /v1/kv/half-closed HTTP/1.1\r\nHost: node\r\n\r\n'.repeat(count);
    const responses = await Promise.all(sockets.map((socket) => text(socket.end(reads))));
    expect(responses.map((each) => each.match(/"value":"a"/g)?.length)).toEqual([count, count, count]);
  });

  it('does not keep a watch open', async () => {
    const socket = await open();
    socket.end('GET /v1/watch?prefix=half-closed HTTP/1.1\r\nHost: node\r\n\r\n');
    expect(await text(socket)).toContain('text/event-stream');
  });
});

describe('a connection', () => {
  it('that ends while the body of an acquire is unpacked leaves nobody in the queue', async () => {
    const path = '/v1/locks/packed';
    const [holder, leaver, waiter] = [await leaseOf(call), await leaseOf(call), await leaseOf(call)];
    await call('POST', `${path}/acquire`, { lease: holder });
    const gone = await connected();
    gone.write(packed(`${path}/acquire`, { lease: leaver, waitMs: LONG_MS }), () => gone.destroy());
    await once(gone, 'close');
    // Takes as long, and begins later.
    const stays = await connected();
    stays.write(packed(`${path}/acquire`, { lease: waiter, waitMs: 0 }));
    const [answer] = (await once(stays, 'data')) as [Buffer];
    stays.destroy();
    expect(answer.toString()).toContain('LOCK_HELD');
    expect((await call('GET', path)).body['queue']).toEqual([]);
  });

  it.each(['/v1/watch', '/v1/config/pay/watch'])('can be used on after `HEAD %s`', async (path) => {
    const client = await connected();
    client.write(`HEAD ${path} HTTP/1.1\r\nHost: node\r\n\r\nGET /healthz HTTP/1.1\r\nHost: node\r\n\r\n`);
    let answers = '';
    for await (const chunk of client) {
      answers += String(chunk);
      if (answers.includes('"ok"')) break;
    }
    expect(answers).toContain('text/event-stream');
  });

  it('on which somebody waits for a lock is answered when the node stops, and nobody is left in the queue', async () => {
    const stopping = await startMemoryNode();
    const ask: HttpCall = (...request) => callNode(stopping.url, ...request);
    const [holder, waiter] = [await leaseOf(ask), await leaseOf(ask)];
    await ask('POST', '/v1/locks/nightly/acquire', { lease: holder });
    const waits = ask('POST', '/v1/locks/nightly/acquire', { lease: waiter, waitMs: LONG_MS });
    await queueLength(ask, '/v1/locks/nightly', 1);
    const stopped = stopping.stop();
    expect(await waits).toMatchObject({ status: 503, body: { code: 'UNAVAILABLE', retry: 'safe' } });
    await stopped;
  });

  it('that is kept is given up with an answer when the node stops, not under a request', async () => {
    const stopping = await startMemoryNode();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const ask = async (): Promise<string | undefined> => {
      const [response] = (await once(get(`${stopping.url}/healthz`, { agent }), 'response')) as [IncomingMessage];
      response.resume();
      await once(response, 'end');
      return response.headers.connection;
    };
    expect(await ask()).toBe('keep-alive');
    const stopped = stopping.stop();
    expect(await ask()).toBe('close');
    await stopped;
  });
});
