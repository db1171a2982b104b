// @module-tag linux
// @module-tag script
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasVariable, listProcesses } from '../../../apps/cli/src/command-runner/process-table.js';
import { identityOf } from '../../../apps/cli/src/processes/process-identity.js';
import { LATCHKEY, startShell, type Shell } from '../../support/shell.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS } from '../../support/stalls.js';

let cluster: ServerCluster;
let client: Latchkey;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  client = await connect({ endpoints: cluster.endpoints });
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Prints each signal, and takes a while to stop. */
const WORKER = `node -e "for (const s of process.argv.slice(1)) process.on(s, () => { console.log(s); setTimeout(process.exit, 500) }); console.log({ worker: process.pid }); setTimeout(() => {}, 30000)" SIGINT SIGTERM SIGUSR1`;
const workerOf = async (shell: Shell): Promise<number> => Number(await shell.shows(/worker: (\d+)/));
const wrapperOf = async (shell: Shell): Promise<number> => Number(await shell.shows(/wrapper (\d+)/));

let name = '';
function lock(pty: boolean, script: string, flags = ''): Shell {
  name = crypto.randomUUID();
  const command = `NO_COLOR=1 FORCE_COLOR=0 exec ${LATCHKEY} lock ${name} ${flags} -- sh -c 'echo wrapper $PPID; ${script}'`;
  return startShell(command, { pty, endpoints: cluster.endpoints });
}

const holders = async () => (await client.lock(name).inspect()).holders.length;

const expectGoneAtHandover = (pid: number): Promise<void> =>
  client.lock(name).run(async () => expect(identityOf(pid)).toBeNull());

describe.each([true, false])('latchkey lock (terminal: %s)', (pty) => {
  it.each(['', 'setsid'])('holds the lock after SIGTERM until a grandchild has stopped %s', async (prefix) => {
    const shell = lock(pty, `${prefix} ${WORKER}; echo`);
    const worker = await workerOf(shell);
    process.kill(await wrapperOf(shell), 'SIGTERM');
    await expectGoneAtHandover(worker);
    const { code, output } = await shell.ended;
    expect([code, output.match(/SIG\w+/g)]).toEqual([143, ['SIGTERM']]);
  });

  it.each(['setsid', 'env -i'])('waits for an orphan started with %s', async (prefix) => {
    const shell = lock(pty, `(${prefix} sleep 0.7 & echo worker: $!); exit 3`);
    await expectGoneAtHandover(await workerOf(shell));
    expect((await shell.ended).code).toBe(3);
  });

  it.each(['SIGINT', 'SIGUSR1'])('forwards %s once', async (signal) => {
    const shell = lock(pty, `exec ${WORKER}`);
    await workerOf(shell);
    process.kill(await wrapperOf(shell), signal);
    expect((await shell.ended).output.match(/SIG\w+|Debugger/g)).toEqual([signal]);
  });

  it('kills a daemon that ignores SIGTERM when the lock is lost', async () => {
    const shell = lock(pty, 'trap "" TERM; setsid sleep 300 & echo worker: $!', '--kill-after 100ms');
    const worker = await workerOf(shell);
    await fetch(`${cluster.endpoints[0]}/v1/locks/${name}`, { method: 'DELETE' });
    expect([(await shell.ended).code, identityOf(worker)]).toEqual([6, null]);
  });

  it('takes the command with it on SIGKILL', async () => {
    const shell = lock(pty, 'trap "" HUP; sleep 600 & echo worker: $!', `--ttl ${SHORT_TTL_MS}ms`);
    const worker = await workerOf(shell);
    onTestFinished(() => void (identityOf(worker) !== null && process.kill(worker)));
    await shell.shows(/remaining processes/);
    process.kill(await wrapperOf(shell), 'SIGKILL');
    // The command must end before the lock does.
    await expect.poll(async () => identityOf(worker) === null || (await holders()) === 0).toBe(true);
    expect(identityOf(worker)).toBeNull();
  });
});

describe('latchkey lock in an interactive shell', () => {
  async function suspended() {
    name = crypto.randomUUID();
    const shell = startShell('exec sh -i', { pty: true, endpoints: cluster.endpoints });
    const script = 'echo worker: $$ >/dev/tty; read a </dev/tty; echo got $a';
    shell.type(`${LATCHKEY} lock ${name} --ttl ${SHORT_TTL_MS}ms --kill-after 100ms -- sh -c '${script}'\n`);
    const worker = await workerOf(shell);
    shell.type('\x1a');
    await shell.shows(/Stopped/);
    return { shell, worker };
  }

  it('keeps the lock past its TTL after Ctrl-Z, and prompts on /dev/tty after fg', async () => {
    const { shell } = await suspended();
    await expect(client.lock(name).acquire({ waitMs: SHORT_TTL_MS + 1_000 })).rejects.toMatchObject({
      code: 'LOCK_WAIT_TIMEOUT',
    });
    shell.type('fg; exit\nsecret\n');
    expect(await shell.ended).toEqual({ code: 0, output: expect.stringContaining('got secret') });
    expect(await holders()).toBe(0);
  });

  it('ends a suspended command that loses the lock', async () => {
    const { shell, worker } = await suspended();
    await fetch(`${cluster.endpoints[0]}/v1/locks/${name}`, { method: 'DELETE' });
    await shell.shows(/lost the lock/);
    expect(identityOf(worker)).toBeNull();
    shell.type('exit\nexit\n');
    await shell.ended;
  });

  it('ends the command when the keeper is killed', async () => {
    const shell = lock(true, `exec ${WORKER}`);
    const worker = await workerOf(shell);
    const wrapper = await wrapperOf(shell);
    const keeper = listProcesses().find(
      ({ pid, parent }) => parent === wrapper && hasVariable(pid, '_LATCHKEY_LOCK_KEEPER'),
    );
    process.kill(Number(keeper?.pid), 'SIGKILL');
    const { code, output } = await shell.ended;
    // Left alone, the worker would end too, but without a signal.
    expect([code, output.match(/SIG\w+/g), identityOf(worker)]).toEqual([6, ['SIGTERM'], null]);
  });

  it('leaves the queue on Ctrl-C', async () => {
    name = crypto.randomUUID();
    await using _held = await client.lock(name).acquire();
    const shell = startShell(`exec ${LATCHKEY} lock ${name} -- true`, { pty: true, endpoints: cluster.endpoints });
    await vi.waitFor(async () => expect((await client.lock(name).inspect()).queue).toHaveLength(1), 60_000);
    shell.type('\x03');
    expect([(await shell.ended).code, (await client.lock(name).inspect()).queue]).toEqual([130, []]);
  });

  it('releases the lock when the command does not exist', async () => {
    name = crypto.randomUUID();
    const shell = startShell(`${LATCHKEY} lock ${name} -- no-such-program`, {
      pty: true,
      endpoints: cluster.endpoints,
    });
    expect([(await shell.ended).code, await holders()]).toEqual([127, 0]);
  });
});

describe('the command of latchkey lock', () => {
  it('gets its own options without "--"', async () => {
    const command = `${LATCHKEY} lock options printf '%s,' --version 2.4.1 --help -- --json`;
    const { ended } = startShell(command, { pty: false, endpoints: cluster.endpoints });
    expect(await ended).toEqual({ code: 0, output: '--version,2.4.1,--help,--,--json,' });
  });

  it.each(['', '--shared', '--permits 2', '--also second'])('succeeds under its lock, with "%s"', async (flags) => {
    expect((await lock(false, 'true', flags).ended).code).toBe(0);
  });

  it('can open its terminal', async () => {
    expect(await lock(true, 'echo prompt >/dev/tty').ended).toEqual({
      code: 0,
      output: expect.stringMatching(/^prompt$/m),
    });
  });

  it('gets Ctrl-C once', async () => {
    const shell = lock(true, `exec ${WORKER}`);
    await workerOf(shell);
    shell.type('\x03');
    expect((await shell.ended).output.match(/SIG\w+/g)).toEqual(['SIGINT']);
  });

  it('inherits redirected descriptors and no others', async () => {
    // Some builds of Node leave /dev/urandom open for their children, so the test runner's descriptors are closed first.
    const closeOthers = `bash -c 'for n in {3..20}; do exec {n}>&-; done; exec "$@" 3</dev/null 7>&1' bash`;
    const script = 'for n in $(seq 0 20); do test -L /proc/$$/fd/$n && echo $n; done; echo extra >&7';
    const command = `${closeOthers} ${LATCHKEY} lock descriptors -- sh -c '${script}' 2>/dev/null`;
    const { output } = await startShell(command, { pty: false, endpoints: cluster.endpoints }).ended;
    expect(output).toBe('0\n1\n2\n3\n7\nextra\n');
  });

  it('may leave a daemon with --no-wait-children', async () => {
    const shell = lock(false, 'sleep 60 >/dev/null 2>&1 & echo worker: $!', '--no-wait-children');
    await shell.ended;
    const worker = await workerOf(shell);
    expect(identityOf(worker)).not.toBeNull();
    process.kill(worker);
  });
});
