import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestAuthority } from '../../support/certificates.js';
import { runCli, runProcess } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';

async function portThat(onConnection: (socket: Socket) => void): Promise<number> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    onConnection(socket.on('error', () => undefined));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

const NEVER_ACCEPTS = `
  const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

/** Linux drops the SYN packets for a port whose accept queue is full, as a network does for a deleted pod. */
async function portWithFullQueue(): Promise<number> {
  const worker = new Worker(NEVER_ACCEPTS, { eval: true });
  const [port] = (await once(worker, 'message')) as [number];
  const fillers = [1, 2, 3].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
  onTestFinished(async () => {
    for (const filler of fillers) filler.destroy();
    await worker.terminate();
  });
  return port;
}

const DEAD = [
  ['never completes a connection', portWithFullQueue],
  ['accepts and stays silent', () => portThat(() => undefined)],
  ['resets the connection', () => portThat((socket) => socket.once('data', () => socket.resetAndDestroy()))],
  ['closes the connection at once', () => portThat((socket) => socket.destroy())],
] as const;

describe.each(['http', 'https'])('over %s, an endpoint that', (scheme) => {
  let authority: TestAuthority;
  let node: MemoryNode;
  let flags: readonly string[];
  beforeAll(async () => {
    authority = await TestAuthority.create();
    const { certFile, keyFile } = await authority.node();
    const tls = { LATCHKEY_CLIENT_TLS_CERT_FILE: certFile, LATCHKEY_CLIENT_TLS_KEY_FILE: keyFile };
    node = await startMemoryNode(scheme === 'https' ? tls : {});
    flags = scheme === 'https' ? ['--ca', authority.caFile] : [];
  });
  afterAll(async () => {
    await node.stop();
    authority.remove();
  });

  it.each(DEAD)('%s is passed over by every kind of command', async (_, deadPort) => {
    const dead = `${scheme}://127.0.0.1:${await deadPort()}`;
    const run = (args: readonly string[]) => runCli([dead, node.url], [...args, ...flags]);
    // The SDK begins at a random endpoint.
    const random = vi.spyOn(Math, 'random').mockReturnValue(0);
    onTestFinished(() => random.mockRestore());
    const commands = [
      ['token', 'create', `t${new URL(dead).port}`, '--role', 'admin'],
      ['lease', 'grant', '10s'],
      ['member', 'list'],
      ['kv', 'put', 'a', '1'],
    ];
    // Side by side, because each waits for the dead endpoint.
    const [removal, backup, ...others] = await Promise.all(
      [['member', 'remove', 'n9'], ['backup', join(scratchDirectory(), 'a.backup')], ...commands].map(run),
    );
    expect(others).toMatchObject(commands.map(() => ({ code: 0 })));
    // The node's refusal is the result: no write has reached the dead endpoint.
    expect(removal).toMatchObject({ code: 4 });
    expect(backup).toMatchObject({ code: 0, stderr: expect.stringContaining(dead) });
  });

  it.each(DEAD)('%s ends a write with exit code 3 if there is no other', async (_, deadPort) => {
    const dead = `${scheme}://127.0.0.1:${await deadPort()}`;
    const ended = await runProcess(['token', 'create', 't', '--role', 'admin', '--timeout', '500ms', ...flags], {
      LATCHKEY_ENDPOINTS: dead,
    });
    expect(ended).toMatchObject({ code: 3, stderr: expect.stringContaining(dead) });
  });
});
