import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { platform } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { findFreePort } from '../postgres/free-port.js';

const TEST_SUPPORT = join(import.meta.dirname, 'test-support');
const CLI_ENTRY = join(import.meta.dirname, '../../bin/latchkey.mjs');
const LIMIT_MS = 30_000;

let directory: string;
let running: ChildProcess | null = null;
beforeEach(() => {
  directory = scratchDirectory();
});
afterEach(() => {
  running?.kill('SIGKILL');
});

function start(args: readonly string[], environment: NodeJS.ProcessEnv = {}): ChildProcess {
  const entry = ['--server-entry', join(TEST_SUPPORT, 'fake-node.mjs')];
  running = spawn(process.execPath, [CLI_ENTRY, ...args, ...entry], {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  running.stdout?.resume();
  return running;
}

const answers = (port: number): Promise<boolean> =>
  fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }).then(
    (response) => response.ok,
    () => false,
  );

/** On Windows nobody watches. */
describe.skipIf(platform() === 'win32')('a command that is killed and has no chance to stop its node', () => {
  it.each(['up', 'node'])('leaves no node behind that would keep its ports: %s', async (command) => {
    const [clientPort, peerPort] = [await findFreePort(), await findFreePort()];
    const file = join(directory, 'cluster.yaml');
    const node = `{ id: n1, peerUrl: "http://127.0.0.1:${peerPort}", client: { port: ${clientPort} } }`;
    writeFileSync(file, `clusterId: killed\nsecret: only-for-this-test\nstorage: memory\nnodes: [${node}]\n`);
    const ports = ['--client-port', String(clientPort), '--peer-port', String(peerPort)];
    const started =
      command === 'up'
        ? start(['up', '--nodes', '1', '--storage', 'memory', '--data-dir', directory, ...ports])
        : start(['node', '--config', file, '--node-id', 'n1']);
    await vi.waitUntil(() => answers(clientPort), { timeout: LIMIT_MS });
    started.kill('SIGKILL');
    await vi.waitUntil(async () => !(await answers(clientPort)), { timeout: LIMIT_MS });
  });
});

describe('a command whose reader went away', () => {
  it('lets the nodes stop in order, whatever it would still have said', { tags: ['posix'] }, async () => {
    const [clientPort, peerPort] = [await findFreePort(), await findFreePort()];
    const ports = ['--client-port', String(clientPort), '--peer-port', String(peerPort)];
    const started = start(['up', '--nodes', '1', '--storage', 'memory', '--data-dir', directory, ...ports], {
      LATCHKEY_LOG_LEVEL: 'slow',
    });
    await vi.waitUntil(() => answers(clientPort), { timeout: LIMIT_MS });
    started.stdout?.destroy();
    started.kill('SIGTERM');
    expect(await once(started, 'exit')).toEqual([0, null]);
    expect(readFileSync(join(directory, 'n1', 'node.log'), 'utf8')).toContain('stopped in order');
  });
});
