import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../../apps/cli/src/program.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestAuthority } from '../../support/certificates.js';
import { runCli } from '../../support/cli.js';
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

  async function run(endpoints: readonly string[], args: readonly string[]): Promise<{ code: number; notes: string }> {
    const ended = { code: 0, notes: '' };
    await runProgram(['node', 'latchkey', ...args, ...flags, '--endpoints', endpoints.join()], {
      line: () => undefined,
      note: (text) => void (ended.notes += text),
      json: () => undefined,
      bytes: () => undefined,
      exitWith: (code) => void (ended.code = code),
    });
    return ended;
  }

  it.each(DEAD)('%s is passed over by every kind of command', async (_, deadPort) => {
    const dead = `${scheme}://127.0.0.1:${await deadPort()}`;
    const endpoints = [dead, node.url];
    // The SDK begins at a random endpoint.
    const random = vi.spyOn(Math, 'random').mockReturnValue(0);
    onTestFinished(() => random.mockRestore());
    const commands = [
      ['token', 'create', `t${new URL(dead).port}`, '--role', 'admin'],
      ['lease', 'grant', '10s'],
      ['member', 'list'],
      ['kv', 'put', 'a', '1'],
    ];
    for (const args of commands) expect(await run(endpoints, args), args.join(' ')).toMatchObject({ code: 0 });
    // The node's refusal is the result: no write has reached the dead endpoint.
    expect(await run(endpoints, ['member', 'remove', 'n9'])).toMatchObject({ code: 4 });
    const backup = await run(endpoints, ['backup', join(scratchDirectory(), 'a.backup')]);
    expect(backup).toEqual({ code: 0, notes: expect.stringContaining(dead) });
  });

  it.each(DEAD)('%s ends a write with exit code 3 if there is no other', async (_, deadPort) => {
    const dead = `${scheme}://127.0.0.1:${await deadPort()}`;
    const ended = await runCli([dead], ['token', 'create', 't', '--role', 'admin', '--timeout', '500ms', ...flags]);
    expect(ended).toMatchObject({ code: 3, stderr: expect.stringContaining(dead) });
  });
});
