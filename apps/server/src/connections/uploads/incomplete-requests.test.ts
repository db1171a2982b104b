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

  it('get more than the total limit only if they are followed, and their body arrives fast enough', async () => {
    const slow = createServer(requestTimeouts(STALL_MS, STALL_MS));
    const incomplete = new IncompleteRequests(slow, undefined, STALL_MS);
    slow.on('request', (request, response) => {
      request.resume().on('end', () => response.end());
      if (request.url === '/followed') incomplete.follow(request, response);
    });
    await once(slow.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void slow.close());
    /** Resolves with the status of each response. The next request shows that the connection is still usable. */
    const upload = async (path: string, partBytes: number) => {
      const socket = connect((slow.address() as AddressInfo).port, '127.0.0.1');
      const responses = text(socket);
      socket.write(`PUT ${path} HTTP/1.1\r\nHost: node\r\nContent-Length: ${8 * partBytes}\r\n\r\n`);
      for (let part = 0; part < 8 && socket.writable; part += 1) {
        socket.write(Buffer.alloc(partBytes));
        await setTimeout(STALL_MS / 2);
      }
      if (socket.writable) socket.write(`${HEAD}Connection: close\r\n\r\n`);
      return (await responses).match(/(?<=HTTP\/1.1 )\d+/g);
    };
    const statuses = await Promise.all([
      upload('/followed', 256 * 1024),
      upload('/followed', 1),
      upload('/', 256 * 1024),
    ]);
    expect(statuses).toEqual([['200', '200'], ['408'], ['408']]);
  });

  it('get no error that could be taken for the response to an earlier request', async () => {
    expect(await responseTo('junk\r\n')).toContain('INVALID_ARGUMENT');
    expect(await responseTo(`${HEAD}\r\njunk\r\n`)).toBe('');
  });
});
