import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { errorBody } from '@latchkey/contracts';
import { runProgram } from '../program.js';

/** Renews a lease `renewals` times. Then it is unavailable, or says that the lease has ended. */
async function startNode(historyId: string | null, renewals: number, then: 'UNAVAILABLE' | 'LEASE_NOT_FOUND') {
  const node = { url: '', asked: 0, isUp: (): boolean => true };
  const server = createServer((request, response) => {
    const send = (status: number, body: unknown) => void response.writeHead(status).end(JSON.stringify(body));
    if (!node.isUp()) return void request.destroy();
    if (request.url === '/healthz') return send(200, {});
    if (historyId === null) return send(401, errorBody('UNAUTHENTICATED', 'unknown token'));
    if (request.url === '/v1/status') return send(200, { historyId });
    node.asked += 1;
    if (node.asked > renewals) return send(then === 'UNAVAILABLE' ? 503 : 404, errorBody(then, then));
    send(200, { id: 'a1', ttlMs: 3, remainingMs: 3 });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  node.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return node;
}

it.each([
  ['has another history', 'b'],
  ['refuses the token', null],
])('lease keepalive passes over an endpoint that comes up later and %s', async (_, historyId) => {
  const foreign = await startNode(historyId, 0, 'LEASE_NOT_FOUND');
  const nodes = [await startNode('a', 2, 'UNAVAILABLE'), foreign, await startNode('a', 3, 'LEASE_NOT_FOUND')];
  foreign.isUp = () => nodes[0]?.asked !== 0;
  const lines: string[] = [];
  const notes: string[] = [];
  await runProgram(
    ['node', 'latchkey', 'lease', 'keepalive', 'a1', '--endpoints', nodes.map(({ url }) => url).join()],
    {
      line: (text) => lines.push(text),
      note: (text) => notes.push(text),
      json: () => undefined,
      bytes: () => undefined,
      exitWith: () => undefined,
    },
  );
  expect([lines.length, foreign.asked]).toEqual([2 + 3, 0]);
  expect(notes.filter((note) => note.includes(`skipping ${foreign.url}`))).toHaveLength(1);
});
