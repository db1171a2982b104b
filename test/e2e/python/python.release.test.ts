// @module-tag python3
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { ROOT } from '../../support/package-install.js';
import { scratchDirectory } from '../../support/scratch.js';
import { slowLinkTo, type SlowLink } from '../../support/slow-link.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { ServerCluster } from '../../support/server-cluster.js';

const EXAMPLE = join(ROOT, 'examples/python');
/** Outlasts an election on a busy machine. */
const LONG_TTL_SECONDS = 60;
/** For the tests that wait for a renewal or an expiry. */
const SHORT_TTL_SECONDS = 4;
const ROUNDS = 15;
/** Python 3.12 warns of every fork in a process that has threads. */
const FORK_WARNING = 'ignore:This process:DeprecationWarning';

let cluster: ServerCluster;
let node: Latchkey;

beforeAll(async () => {
  cluster = await ServerCluster.start({ storage: 'embedded' });
  node = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
});

afterAll(async () => {
  await node?.close();
  await cluster?.[Symbol.asyncDispose]();
});

class Python extends Program {
  constructor(script: string, args: readonly string[]) {
    super('python3', ['-B', '-W', 'error', '-W', FORK_WARNING, script, ...args], {
      env: { ...process.env, PYTHONPATH: EXAMPLE },
    });
    onTestFinished(async () => {
      await this.stop();
      expect(this.stderr).not.toMatch(/Traceback|Warning/);
    });
  }

  send(...command: readonly unknown[]): void {
    this.child.stdin?.write(`${JSON.stringify(command)}\n`);
  }

  async tokenOf(tag: string): Promise<number> {
    return Number((await this.printed(new RegExp(`${tag} holds (\\d+)\n`)))[1]);
  }
}

const driver = (ttlSeconds: number, endpoints = cluster.endpoints): Python =>
  new Python(join(import.meta.dirname, 'driver.py'), [String(ttlSeconds), ...endpoints]);

async function proxyTo(id: string): Promise<TcpProxy> {
  const proxy = await TcpProxy.to(cluster.clientPort(id));
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  return proxy;
}

/** Waits until one connection has carried this many more requests. Four renewals span more than a TTL. */
async function renewals({ roundTrips }: SlowLink, count: number): Promise<void> {
  const before = Math.max(...roundTrips);
  await expect.poll(() => Math.max(...roundTrips)).toBeGreaterThan(before + count);
}

async function waiters(name: string, count: number): Promise<void> {
  await expect.poll(async () => (await node.lock(name).inspect()).queue.length).toBe(count);
}

describe('the Python example, on other hosts', () => {
  it.each(['once', 'twice', 'multiprocessing'])(
    "leaves the parent's lock and wait alone in a fork: %s",
    async (how) => {
      const python = driver(LONG_TTL_SECONDS);
      await using blocker = await node.lock(`${how} awaited`).acquire();
      python.send('live', 'mode', 'forks', how);
      python.send('hold', 'waiter', `${how} awaited`);
      await Promise.all([python.printed(/mode is "none"/), waiters(`${how} awaited`, 1)]);
      python.send('fork', 'forker', how, how, 'mode');
      const fencingToken = await python.tokenOf('forker');
      await python.printed(/child sees lost=True waited=True\n.*child failed LOCK_HELD\n.*child has its own lock/);
      await node.config('forks').set(how, 'forker');
      await python.printed(how === 'multiprocessing' ? /child closed/ : /child closed[^]*forker failed LOCK_LOST/);
      await expect.poll(() => python.stdout.match(/mode is "forker"/g)).toHaveLength(2);
      expect((await node.lock(how).inspect()).holders).toMatchObject([{ fencingToken }]);
      await blocker.release();
      await python.tokenOf('waiter');
      python.send('release', 'forker');
      await python.printed(/forker released/);
      expect(python.stderr).toBe('');
    },
  );

  it('follows a setting in the workers of gunicorn --preload', { tags: ['posix', 'gunicorn'] }, async () => {
    const options = [
      '--preload',
      '--workers=2',
      '--bind=127.0.0.1:0',
      `--pythonpath=${EXAMPLE},${import.meta.dirname}`,
    ];
    const gunicorn = new Program('gunicorn', [...options, 'preloaded:app'], {
      env: { ...process.env, PYTHONDONTWRITEBYTECODE: '1', ENDPOINTS: cluster.endpoints.join(' ') },
    });
    onTestFinished(async () => void (await gunicorn.stop()));
    const [, url = ''] = await gunicorn.printed(/Listening at: (\S+)[^]*Booting worker[^]*Booting worker/);
    await node.config('web').set('limit', 7);
    const workers = new Set<string>();
    await expect
      .poll(async () => {
        // Two at once, because a worker serves one request at a time.
        for (const response of await Promise.all([fetch(url), fetch(url)])) {
          const [pid = '', ...seen] = (await response.text()).split(' ');
          if (seen.join(' ') === '7 None') workers.add(pid);
        }
        return workers.size;
      })
      .toBe(2);
    // Each worker runs the exit handler that the master registered.
    const { holders } = await node.lock('web master').inspect();
    for (const pid of workers) process.kill(Number(pid), 'SIGTERM');
    await gunicorn.printed(/closed at exit[^]*closed at exit/);
    expect(holders).toMatchObject([{ owner: expect.stringContaining(`[${gunicorn.child.pid}]`) }]);
    expect((await node.lock('web master').inspect()).holders).toMatchObject([{ lease: holders[0]?.lease }]);
    expect(gunicorn.stderr).not.toContain('Traceback');
  });

  it.each(['linux', 'macOS', 'other'])('loses its lock in a suspend: %s', { tags: ['linux'] }, async (system) => {
    const python = driver(LONG_TTL_SECONDS);
    python.send('suspend', 'sleeper', `suspend ${system}`, system);
    await python.printed(/sleeper (failed|sees lost=False)/);
    expect(python.stdout).toMatch(/holds \d+\nsleeper sees lost=True\nsleeper failed LOCK_LOST/);
  });

  it('keeps its position behind a balancer that drops silent requests', { tags: ['haproxy'] }, async () => {
    const [port] = await freePorts(1);
    const path = join(scratchDirectory(), 'haproxy.cfg');
    const servers = cluster.endpoints.map((url, index) => `server n${index} ${new URL(url).host}`);
    const timeouts = ['connect 10s', 'client 60s', 'server 500ms'].map((limit) => `timeout ${limit}`);
    const lines = ['listen nodes', 'mode http', `bind 127.0.0.1:${port}`, 'log stdout format raw daemon'];
    writeFileSync(path, [...lines, 'option httplog', 'balance roundrobin', ...timeouts, ...servers, ''].join('\n'));
    const haproxy = new Program('haproxy', ['-db', '-f', path]);
    onTestFinished(async () => void (await haproxy.stop()));
    await using holder = await node.lock('balanced').acquire();
    const python = driver(LONG_TTL_SECONDS, [`http://127.0.0.1:${port}`]);
    python.send('hold', 'first', 'balanced');
    await waiters('balanced', 1);
    const [entry] = (await node.lock('balanced').inspect()).queue;
    await haproxy.printed(/( 504 .*acquire[^]*){4}/);
    await holder.release();
    expect(await python.tokenOf('first')).toBe(entry?.fencingToken);
  });

  it('takes a lock, keeps it and follows a setting over a slow link, also when DNS then hangs', async () => {
    // A fifth of the TTL, after which the next attempt starts, is 1.6 s.
    const link = await slowLinkTo(cluster.clientPort(await cluster.follower()), { delayMs: 1_000 });
    const python = driver(2 * SHORT_TTL_SECONDS, [link.url.replace('127.0.0.1', 'localhost')]);
    python.send('live', 'pace', 'slow', 'pace');
    python.send('hold', 'far', 'far');
    await python.tokenOf('far');
    python.send('slow_dns', 'dns', 600);
    await renewals(link, 4);
    await node.config('slow').set('pace', 1);
    python.send('release', 'far');
    await Promise.all([python.printed(/pace is 1/), python.printed(/far released/)]);
    expect(python.stderr).toBe('');
  });

  it('keeps a lock over TLS at a round trip of a quarter of the TTL', async () => {
    const authority = await TestAuthority.create();
    const secure = await startMemoryNode(tlsVariables('CLIENT', await authority.node()));
    vi.stubEnv('SSL_CERT_FILE', authority.caFile);
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await secure.stop();
      authority.remove();
    });
    const link = await slowLinkTo(Number(new URL(secure.url).port), { delayMs: 1_250, connectMs: 2_500 });
    const python = driver(10, [link.url.replace('http', 'https')]);
    python.send('hold', 'far', 'far');
    await python.tokenOf('far');
    await renewals(link, 4);
    python.send('release', 'far');
    await python.printed(/far released/);
    expect(python.stderr).toBe('');
  });

  it('finds a grant that a silent network lost, and leaves no entry when it gives up', async () => {
    const proxy = await proxyTo(await cluster.follower());
    const python = driver(2 * SHORT_TTL_SECONDS, [proxy.url, ...cluster.endpoints]);
    await using holder = await node.lock('silent').acquire();
    python.send('hold', 'patient', 'silent');
    await waiters('silent', 1);
    python.send('hold', 'impatient', 'silent', 0.2);
    await python.printed(/impatient failed/);
    const { queue } = await node.lock('silent').inspect();
    proxy.blackhole();
    await holder.release();
    expect(queue).toMatchObject([{ fencingToken: await python.tokenOf('patient') }]);
  });
});

describe('the Python example, beside a Node client', () => {
  it('runs example.py', async () => {
    await node.config('reports').set('steps', 1);
    const { code, stdout } = await new Python(join(EXAMPLE, 'example.py'), cluster.endpoints).ended;
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^step 1 of 1 with fencing token \d+\n$/)]);
  });

  it('refuses a held lock, a nested one and a bad name, and releases its locks when it closes', async () => {
    const name = 'a/../ä b?&#/release';
    const python = driver(LONG_TTL_SECONDS);
    python.send('hold', 'first', name);
    const fencingToken = await python.tokenOf('first');
    python.send('hold', 'at once', name, 0);
    python.send('hold', 'briefly', name, 0.2);
    python.send('nest', 'nested', 'other');
    python.send('hold', 'empty', '');
    for (const line of [
      /at once failed LOCK_HELD/,
      /briefly failed LOCK_(WAIT_TIMEOUT|HELD)/,
      /nested failed DEADLOCK/,
    ])
      await python.printed(line);
    await python.printed(/empty failed INVALID_ARGUMENT/);
    expect((await node.lock(name).inspect()).holders).toMatchObject([{ fencingToken }]);
    python.child.stdin?.end();
    await python.ended;
    expect((await node.lock(name).inspect()).holders).toEqual([]);
  });

  it('keeps threads and the Node client apart while responses are lost', async () => {
    const proxy = await proxyTo(await cluster.follower());
    let replies = 0;
    proxy.loseReplies(() => (replies += 1) % 7 === 0);
    const python = driver(LONG_TTL_SECONDS, [proxy.url]);
    const path = join(scratchDirectory(), 'total');
    writeFileSync(path, '0 0');
    for (const tag of ['a', 'b', 'c']) python.send('count', tag, 'total', path, ROUNDS);
    await expect.poll(() => readFileSync(path, 'utf8')).not.toBe('0 0');
    for (let round = 0; round < ROUNDS; round += 1) {
      await using lock = await node.lock('total').acquire();
      writeFileSync(path, `${parseInt(readFileSync(path, 'utf8')) + 1} ${lock.fencingToken}`);
    }
    for (const tag of ['a', 'b', 'c']) await python.printed(new RegExp(`${tag} (counted|failed)`));
    expect(python.stdout).not.toContain('failed');
    expect([parseInt(readFileSync(path, 'utf8')), proxy.lostReplies > 0]).toEqual([4 * ROUNDS, true]);
  });

  it('learns of a forced release at the next renewal, or else at the end of the block', async () => {
    const [quick, slow] = [driver(SHORT_TTL_SECONDS), driver(24 * 3_600)];
    quick.send('hold', 'forced', 'forced');
    slow.send('hold', 'unnoticed', 'unnoticed');
    const token = await quick.tokenOf('forced');
    await slow.tokenOf('unnoticed');
    const next = node.lock('forced').acquire();
    await waiters('forced', 1);
    for (const name of ['forced', 'unnoticed'])
      await fetch(`${cluster.endpoints[0]}/v1/locks/${name}`, { method: 'DELETE' });
    slow.send('release', 'unnoticed');
    await slow.printed(/unnoticed failed LOCK_LOST/);
    await quick.printed(/forced lost\nforced failed LOCK_LOST/);
    expect(quick.stderr).toBe('');
    const { fencingToken } = await next;
    expect(fencingToken).toBeGreaterThan(token);
    expect((await node.lock('forced').inspect()).holders).toMatchObject([{ fencingToken }]);
  });

  it('gives up its lock when its node hangs, and recovers with a new lease', async () => {
    const proxy = await proxyTo(await cluster.follower());
    const python = driver(SHORT_TTL_SECONDS, [proxy.url]);
    python.send('live', 'rate', 'app', 'rate');
    python.send('hold', 'cut', 'cut');
    await python.printed(/rate is "none"/);
    await python.tokenOf('cut');
    proxy.blackhole();
    await node.config('app').set('rate', 5);
    const lock = await node.lock('cut').acquire();
    await python.printed(/cut lost\n/);
    python.send('status', 'rate');
    await python.printed(/rate stale/);

    proxy.pass();
    python.send('hold', 'again', 'cut');
    await waiters('cut', 1);
    await lock.release();
    expect(await python.tokenOf('again')).toBeGreaterThan(lock.fencingToken);
    await python.printed(/rate is 5/);
    python.send('status', 'rate');
    await python.printed(/rate current/);
  });

  it('gets the present value if the changes that it missed are compacted', async () => {
    const proxy = await proxyTo(await cluster.follower());
    const python = driver(LONG_TTL_SECONDS, [proxy.url]);
    python.send('live', 'size', 'app', 'size');
    await python.printed(/size is "none"/);
    proxy.close();
    await node.config('app').set('size', 1);
    await node.config('app').set('size', 2);
    await cluster.call(await cluster.leader(), '/v1/compact', await node.config('app').set('sized', 3));
    await cluster.settled();
    proxy.pass();
    await python.printed(/size is 2/);
    expect(python.stdout).toBe('size is "none"\nsize is 2\n');
  });

  it('keeps its lock, its wait and its setting when the leader that it uses is killed', async () => {
    const leader = await cluster.leader();
    const python = driver(LONG_TTL_SECONDS, [...new Set([cluster.url(leader), ...cluster.endpoints])]);
    const settings = node.config('app');
    await settings.set('limit', 1);
    const nodeLock = await node.lock('node first').acquire();
    python.send('live', 'limit', 'app', 'limit');
    python.send('hold', 'holder', 'python first');
    python.send('hold', 'waiter', 'node first');
    const token = await python.tokenOf('holder');
    const nodeWait = node.lock('python first').acquire();
    await Promise.all([waiters('python first', 1), waiters('node first', 1), python.printed(/limit is 1/)]);

    await cluster.kill(leader);
    await settings.set('limit', 2);
    await settings.set('limits', 'another key');
    await settings.set('limit', { text: 'line\n\ndata: x' });
    await settings.delete('limit');
    await python.printed(/limit is "none"/);
    expect(python.stdout.match(/(?<=limit is ).*/g)).toEqual(['1', '2', '{"text": "line\\n\\ndata: x"}', '"none"']);
    expect((await node.lock('python first').inspect()).holders).toMatchObject([{ fencingToken: token }]);
    expect(python.stdout).not.toContain('waiter');

    await nodeLock.release();
    expect(await python.tokenOf('waiter')).toBeGreaterThan(nodeLock.fencingToken);
    python.send('release', 'holder');
    await python.printed(/holder released/);
    expect((await nodeWait).fencingToken).toBeGreaterThan(token);
  });
});

it("uses the application's replacement of Python's default HTTPS context", async () => {
  // The nodes have no TLS, so only this context can reach them.
  const script = `import ssl, sys, latchkey
class Plain(ssl.SSLContext):
    def wrap_socket(self, sock, **options): return sock
ssl._create_default_https_context = lambda: Plain(ssl.PROTOCOL_TLS_CLIENT)
with latchkey.Client(sys.argv[1:]) as client, client.lock("context") as lock:
    print("a holds", lock.fencing_token)`;
  const endpoints = cluster.endpoints.map((url) => url.replace('http:', 'https:'));
  expect(await new Python('-c', [script, ...endpoints]).tokenOf('a')).toBeGreaterThan(0);
});
