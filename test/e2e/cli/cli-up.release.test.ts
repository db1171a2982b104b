import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi, onTestFinished } from 'vitest';
import { identityOf } from '../../../apps/cli/src/processes/process-identity.js';
import { CLI_ENTRY, run, start } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';

const LIMIT_MS = 60_000;

describe('latchkey up and node', () => {
  let directory: string;
  let clientPort: number;
  let peerPort: number;
  beforeEach(async () => {
    directory = scratchDirectory();
    [clientPort] = await freePorts(6);
    peerPort = clientPort + 3;
  });

  const place = (): readonly string[] => [
    ...['--data-dir', join(directory, 'data')],
    ...['--client-port', String(clientPort)],
    ...['--peer-port', String(peerPort)],
  ];
  const up = (...more: string[]) => start(['up', '--json', ...place(), ...more]);
  const ready = async (running: Program): Promise<Readonly<Record<string, unknown>>> => {
    for (;;) {
      const event = JSON.parse(await running.nextLine()) as Readonly<Record<string, unknown>>;
      if (event['event'] === 'ready') return event;
    }
  };
  const stop = (running: Program): Promise<number | null> => running.stop('SIGINT');
  const runningProcesses = (): readonly number[] => {
    const state = JSON.parse(readFileSync(join(directory, 'data/cluster.json'), 'utf8')) as {
      readonly nodes: readonly Readonly<Record<'process' | 'postgres', { readonly pid: number } | null>>[];
    };
    return state.nodes
      .flatMap((node) => [node.process, node.postgres])
      .flatMap((known) => (known === null ? [] : [known.pid]));
  };
  const client = (): Readonly<Record<string, string>> => ({
    LATCHKEY_ENDPOINTS: `http://127.0.0.1:${clientPort},${clientPort + 1},${clientPort + 2}`,
  });

  const entriesBehind = async (): Promise<readonly number[]> => {
    const { lastLogIndex, members } = JSON.parse((await run(['member', 'list', '--json'], client())).stdout) as {
      readonly lastLogIndex: number;
      readonly members: readonly { readonly matchIndex: number }[];
    };
    return members.map(({ matchIndex }) => lastLogIndex - matchIndex);
  };

  it(
    'runs three nodes, keeps the data over a stop, restarts a node that died, and leaves no process',
    { tags: ['posix', 'postgres'] },
    async () => {
      const first = up();
      await ready(first);
      expect((await run(['kv', 'put', 'kept', 'yes'], client())).code).toBe(0);
      const processes = runningProcesses();
      expect(processes).toHaveLength(6);
      process.kill(processes[0] ?? 0, 'SIGKILL');
      await vi.waitUntil(() => !runningProcesses().includes(processes[0] ?? 0) && runningProcesses().length === 6, {
        timeout: LIMIT_MS,
      });
      const all = [...processes.slice(1), ...runningProcesses()];
      expect(await stop(first)).toBe(0);
      expect(all.filter(isAlive)).toEqual([]);

      const second = up();
      await ready(second);
      expect((await run(['kv', 'get', 'kept'], client())).stdout).toBe('yes\n');
      const refused = await up().ended;
      expect(refused.code).toBe(1);
      expect(refused.stderr).toContain(`another \\"latchkey up\\" (pid ${second.child.pid}) already runs`);
      expect(await stop(second)).toBe(0);
    },
  );

  it(
    'gives a node its Postgres back that was killed, and the node takes part again',
    { tags: ['posix', 'postgres'] },
    async () => {
      const running = up();
      await ready(running);
      const [, , , killed = 0] = runningProcesses();
      process.kill(killed, 'SIGKILL');
      await vi.waitUntil(() => !runningProcesses().includes(killed) && runningProcesses().length === 6, {
        timeout: LIMIT_MS,
      });
      expect((await run(['kv', 'put', 'after', 'yes'], client())).code).toBe(0);
      // A member counts as far as its own database has the log.
      await vi.waitUntil(async () => (await entriesBehind()).every((entries) => entries === 0), { timeout: LIMIT_MS });
      expect(await stop(running)).toBe(0);
    },
  );

  it('stops what a killed one left running, and starts on the same data', { tags: ['posix'] }, async () => {
    const killed = up();
    await ready(killed);
    expect((await run(['kv', 'put', 'kept', 'yes'], client())).code).toBe(0);
    const left = runningProcesses();
    killed.child.kill('SIGKILL');
    await killed.ended;
    const next = up();
    await ready(next);
    expect(left.filter(isAlive)).toEqual([]);
    expect((await run(['kv', 'get', 'kept'], client())).stdout).toBe('yes\n');
    expect(await stop(next)).toBe(0);
  });

  it('goes on when the disk is full to which its output goes', { tags: ['linux'] }, async () => {
    const full = openSync('/dev/full', 'w');
    const arguments_ = ['up', '--storage', 'memory', '--nodes', '1', ...place()];
    const { child } = Program.node([CLI_ENTRY, ...arguments_], { stdio: ['ignore', full, 'ignore'] });
    closeSync(full);
    onTestFinished(() => void child.kill('SIGKILL'));
    const ended = once(child, 'close');
    const endpoint = ['--endpoints', `http://127.0.0.1:${clientPort}`];
    await vi.waitUntil(async () => child.exitCode !== null || (await run(['status', ...endpoint])).code === 0, {
      timeout: LIMIT_MS,
    });
    expect(child.exitCode).toBeNull();
    child.kill('SIGINT');
    expect(await ended).toEqual([0, null]);
  });

  it('names a port that is in use, and starts nothing', async () => {
    const server = createServer().listen(peerPort + 1, '127.0.0.1');
    await once(server, 'listening');
    const { code, stderr } = await up('--storage', 'memory').ended;
    server.close();
    expect(code).toBe(1);
    expect(stderr).toContain(`port ${peerPort + 1} (peers of n2) is already in use`);
  });

  it('names the setting that a node refuses', async () => {
    const { code, stderr } = await run(['up', '--storage', 'memory', ...place()], { LATCHKEY_HEARTBEAT_MS: 'soon' });
    expect(code).toBe(1);
    expect(stderr).toMatch(/^latchkey: node n\d did not start: LATCHKEY_HEARTBEAT_MS[^\n]*\n$/);
  });

  it('runs a single node from a cluster file, the environment winning over the file', { tags: ['posix'] }, async () => {
    const file = join(directory, 'cluster.yaml');
    const node = `{ id: n1, peerUrl: "http://127.0.0.1:${peerPort}", client: { port: 1 } }`;
    writeFileSync(file, `clusterId: single\nsecret: only-for-this-test\nstorage: memory\nnodes: [${node}]\n`);
    const running = start(['node', '--config', file, '--node-id', 'n1'], { LATCHKEY_CLIENT_PORT: String(clientPort) });
    const endpoint = ['--endpoints', `http://127.0.0.1:${clientPort}`];
    await vi.waitUntil(async () => (await run(['status', ...endpoint])).code === 0, { timeout: LIMIT_MS });
    expect((await run(['kv', 'put', 'a', 'b', ...endpoint])).code).toBe(0);
    running.child.kill('SIGTERM');
    expect((await running.ended).code).toBe(0);
  });
});

/** Not one that has ended and was not waited for yet: who inherits the processes of a killed parent may take a second for it. */
const isAlive = (pid: number): boolean => identityOf(pid) !== null;
