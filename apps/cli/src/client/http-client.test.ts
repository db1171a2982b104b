import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { errorBody } from '@latchkey/contracts';
import { findFreePort } from '../postgres/free-port.js';
import { requestJson } from './http-client.js';

const TIMEOUT_MS = 10_000;

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

type Answer = (response: ServerResponse, request: IncomingMessage) => unknown;

async function node(answer: Answer, health: Answer = (response) => response.end()): Promise<string> {
  const server = createServer((request, response) =>
    (request.url === '/healthz' ? health : answer)(response, request),
  ).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  // It listens on TCP.
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const dying = (): Promise<string> => node((response) => response.destroy());
const named = (id: string, health?: Answer): Promise<string> =>
  node((response) => response.end(JSON.stringify({ id })), health);
const absent = async (): Promise<string> => `http://127.0.0.1:${await findFreePort()}`;
const ask = (method: 'GET' | 'POST', ...endpoints: readonly string[]) =>
  requestJson({ endpoints, timeoutMs: TIMEOUT_MS }, { method, path: '/v1/leases' });

describe('a request over HTTP', () => {
  it('is answered by the next node when one breaks off', async () => {
    const good = await node((response) => response.end('{"id":"a1"}'));
    expect(await ask('POST', await dying(), good)).toEqual({ id: 'a1' });
  });

  it('is not repeated once a node has taken it, if that could apply it twice', async () => {
    const options = { endpoints: [await dying(), await named('b')], timeoutMs: TIMEOUT_MS };
    const sent = requestJson(options, { method: 'POST', path: '/v1/auth/tokens', isRepeatable: false });
    await expect(sent).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  });

  it.each<readonly [string, Answer]>([
    ['a stopping node', (response) => response.setHeader('connection', 'close').end()],
    ['a proxy without its node', (response) => response.writeHead(503).end()],
  ])('goes to what looks like %s only as a last resort', async (_, health) => {
    const doubtful = await named('a', health);
    expect(await ask('POST', doubtful, await named('b'))).toEqual({ id: 'b' });
    expect(await ask('POST', doubtful, await absent())).toEqual({ id: 'a' });
  });

  it('was not sent if the node stops listening after its probe', async () => {
    const stopping = await named('a', (response) => {
      response.setHeader('connection', 'close').end();
      servers.at(-1)?.close();
    });
    await expect(ask('POST', stopping)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  });

  it('still goes to a slow node if the next one is down', async () => {
    let held: ServerResponse | undefined;
    const slow = await named('a', (response) => (held = response));
    const down = await named('b', (response) => response.destroy().once('close', () => held?.end()));
    expect(await ask('POST', slow, down)).toEqual({ id: 'a' });
  });

  it('uses the connection of its probe', async () => {
    const ports = new Set<unknown>();
    const answer: Answer = (response, { socket }) => ports.add(socket.remotePort) && response.end('{}');
    await ask('POST', await node(answer, answer));
    expect(ports.size).toBe(1);
  });

  it('fails with the refusal of a node rather than with an endpoint that is down', async () => {
    const refusal = JSON.stringify(errorBody('UNAVAILABLE', 'n4 is loading a snapshot'));
    const refusing = await node((response) => response.writeHead(503).end(refusal));
    await expect(ask('POST', refusing, await absent())).rejects.toThrow('n4 is loading a snapshot');
  });

  it('follows a redirect, but keeps the token from another origin', async () => {
    const target = await node((response, { method, headers }) =>
      response.end(JSON.stringify({ method, token: headers.authorization })),
    );
    const endpoints = [await node((response) => response.writeHead(308, { location: target }).end())];
    const options = { endpoints, timeoutMs: TIMEOUT_MS, credentials: () => ({ token: 'secret' }) };
    expect(await requestJson(options, { method: 'POST', path: '/v1/leases' })).toEqual({ method: 'POST' });
  });

  it('that writes has an unknown outcome once a node has taken it and nobody answers', async () => {
    await expect(ask('POST', await dying(), await absent())).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    await expect(ask('POST', await absent())).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    const notFound = Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' });
    vi.spyOn(dns, 'lookup').mockImplementationOnce((...args: unknown[]) =>
      process.nextTick(args.at(-1) as () => void, notFound),
    );
    await expect(ask('POST', 'http://no-such-host.invalid')).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringMatching(/ENOTFOUND$/),
    });
    await expect(ask('GET', await dying())).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  });
});
