import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { afterEach, describe, expect, it } from 'vitest';
import { findFreePort } from '../../postgres/free-port.js';
import { runProgram } from '../../program.js';

/** So short that the next renewal is always due. */
const TTL_MS = 3;

let server: Server | null = null;
afterEach(() => void server?.close());

/** A node that renews a lease as often as it is told to, and then knows of none. */
async function startNode(port: number, renewals: number, onLast: (node: Server) => void): Promise<void> {
  let left = renewals;
  const node = createServer(({ url }, response) => {
    response.setHeader('connection', 'close');
    if (url === '/healthz') return void response.end();
    if (left === 0) {
      response.statusCode = 404;
      response.end(JSON.stringify({ code: 'LEASE_NOT_FOUND', message: 'it has ended', retry: 'never', details: {} }));
      return;
    }
    left--;
    if (left === 0) onLast(node);
    response.end(JSON.stringify({ id: 'a1', ttlMs: TTL_MS, remainingMs: TTL_MS }));
  });
  server = node.listen(port, '127.0.0.1');
  await once(node, 'listening');
}

describe('lease keepalive', () => {
  it('renews on after no node has answered for a while, says so once, and ends when the lease has ended', async () => {
    const port = await findFreePort();
    const lines: string[] = [];
    const notes: string[] = [];
    const exitCodes: number[] = [];
    await startNode(port, 2, (node) => node.close());
    const command = ['lease', 'keepalive', 'a1', '--endpoints', `http://127.0.0.1:${port}`];
    await runProgram(['node', 'latchkey', ...command], {
      line: (text) => lines.push(text),
      note: (text) => {
        notes.push(text);
        if (notes.length === 1) void startNode(port, 3, () => undefined);
      },
      json: () => undefined,
      bytes: () => undefined,
      exitWith: (code) => exitCodes.push(code),
    });
    expect(lines).toHaveLength(2 + 3);
    expect(notes).toEqual([
      expect.stringMatching(/^latchkey: request to .* failed.*; retrying until Ctrl-C$/),
      'latchkey: it has ended',
    ]);
    expect(exitCodes).toEqual([4]);
  });
});
