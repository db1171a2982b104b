import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { IncompleteRequests, requestTimeouts } from './incomplete-requests.js';

const STALL_MS = 400;
const HEAD = 'PUT / HTTP/1.1\r\nHost: node\r\n';

const server = createServer(requestTimeouts(STALL_MS));
beforeAll(async () => {
  const incomplete = new IncompleteRequests(server, STALL_MS);
  server.on('request', (request, response) => incomplete.follow(request.resume(), response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => void server.close());

function responseTo(sent: string): Promise<string> {
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(sent);
  return text(socket);
}

describe('incomplete requests', () => {
  it('are closed with 408 wherever they stall, while a complete one keeps waiting', async () => {
    const complete = responseTo(`${HEAD}Connection: close\r\nContent-Length: 2\r\n\r\n{}`);
    const [, waiting] = (await once(server, 'request')) as [unknown, ServerResponse];
    const stalled = [
      '',
      'PU',
      HEAD,
      `${HEAD}Content-Length: 9\r\n\r\n{`,
      `${HEAD}Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n`,
    ];
    for (const response of await Promise.all(stalled.map(responseTo))) expect(response).toMatch(/ 408 .*400 ms/s);
    waiting.end();
    expect(await complete).toContain('200 OK');
  });

  it('are given longer than the limit while their body keeps arriving fast enough', async () => {
    const slow = createServer(requestTimeouts());
    const incomplete = new IncompleteRequests(slow, undefined, STALL_MS);
    slow.on('request', (request, response) =>
      incomplete.follow(
        request.resume().on('end', () => response.end()),
        response,
      ),
    );
    await once(slow.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void slow.close());
    const upload = async (partBytes: number): Promise<string> => {
      const socket = connect((slow.address() as AddressInfo).port, '127.0.0.1');
      const response = text(socket);
      socket.write(`${HEAD}Connection: close\r\nContent-Length: ${4 * partBytes}\r\n\r\n`);
      for (let part = 0; part < 4 && socket.writable; part += 1) {
        socket.write(Buffer.alloc(partBytes));
        await setTimeout(STALL_MS);
      }
      return response;
    };
    const [steady, trickling] = await Promise.all([upload(256 * 1024), upload(1)]);
    expect(steady).toContain('200 OK');
    expect(trickling).toMatch(/ 408 .*400 ms in total/s);
  });

  it('get no error that could be taken for the response to an earlier request', async () => {
    expect(await responseTo('junk\r\n')).toContain('INVALID_ARGUMENT');
    expect(await responseTo(`${HEAD}\r\njunk\r\n`)).toBe('');
  });
});
