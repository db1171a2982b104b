import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { runProgram } from '../../program.js';

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function startNode(answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A node of a cluster without n3. */
const withoutIt: RequestListener = (request, response) => {
  response.setHeader('connection', 'close');
  if (request.method === 'GET') {
    response.end(JSON.stringify({ leaderId: 'n1', lastLogIndex: 9, members: [] }));
    return;
  }
  response.statusCode = 404;
  response.end(JSON.stringify({ code: 'NOT_FOUND', message: 'n3 is no member', retry: 'never', details: {} }));
};

async function remove(
  endpoints: readonly string[],
): Promise<{ lines: string[]; notes: string[]; exitCodes: number[] }> {
  const said = { lines: [] as string[], notes: [] as string[], exitCodes: [] as number[] };
  await runProgram(['node', 'latchkey', 'member', 'remove', 'n3', '--endpoints', endpoints.join(',')], {
    line: (text) => said.lines.push(text),
    note: (text) => said.notes.push(text),
    json: () => undefined,
    bytes: () => undefined,
    exitWith: (code) => said.exitCodes.push(code),
  });
  return said;
}

describe('member remove', () => {
  it('has succeeded when the next node knows of no such member after an answer was lost', async () => {
    const broken = await startNode(({ url, socket }, response) =>
      url === '/healthz' ? response.end() : socket.destroy(),
    );
    const { lines, exitCodes } = await remove([broken, await startNode(withoutIt)]);
    expect(lines).toEqual([expect.stringMatching(/^removed n3\n/)]);
    expect(exitCodes).toEqual([]);
  });

  it.each([0, 1])('keeps the reason of a refusal when the response of endpoint %i is lost', async (position) => {
    const broken = await startNode(({ url, socket }, response) =>
      url === '/healthz' ? response.end() : socket.destroy(),
    );
    const refusal = JSON.stringify({
      code: 'UNAVAILABLE',
      message: 'n2 has never connected',
      retry: 'safe',
      details: {},
    });
    const refusing = await startNode(({ url }, response) =>
      response.writeHead(url === '/healthz' ? 200 : 503).end(refusal),
    );
    expect(await remove([refusing].toSpliced(position, 0, broken))).toMatchObject({
      notes: [expect.stringMatching(/may have been applied.*n2 has never connected/)],
      exitCodes: [7],
    });
  });

  it('fails when there was no such member', async () => {
    expect(await remove([await startNode(withoutIt)])).toEqual({
      lines: [],
      notes: ['latchkey: n3 is no member'],
      exitCodes: [4],
    });
  });
});
