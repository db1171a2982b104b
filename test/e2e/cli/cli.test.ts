import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLI_ENTRY, run, runProcess, start } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS, STEADY_LEADER } from '../../support/stalls.js';

describe('latchkey on a cluster', () => {
  let cluster: ServerCluster;
  let environment: Readonly<Record<string, string>>;
  beforeAll(async () => {
    cluster = await ServerCluster.start({ storage: 'memory', settings: STEADY_LEADER });
    environment = { LATCHKEY_ENDPOINTS: cluster.endpoints.join(',') };
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const latchkey = (...args: string[]): Promise<Ended> => run(args, environment);
  const json = async (...args: string[]): Promise<unknown> => JSON.parse((await latchkey(...args, '--json')).stdout);

  it('shows every node and the leader', async () => {
    expect((await latchkey('status')).stdout).toMatch(/^NODE +ROLE +ENDPOINT/);
    expect(await json('status')).toMatchObject({ leaderId: expect.stringMatching(/^n\d$/) });
  });

  it('writes, reads, lists and deletes keys, and says by its exit code what was not there', async () => {
    expect((await latchkey('kv', 'put', 'cli/a', 'hello')).code).toBe(0);
    expect((await latchkey('kv', 'get', 'cli/a')).stdout).toBe('hello\n');
    expect(await json('kv', 'range', 'cli/')).toMatchObject({ count: 1, entries: [{ key: 'cli/a', value: 'hello' }] });
    const conditional = await latchkey('kv', 'put', 'cli/a', 'again', '--if-revision', '0');
    expect(conditional.code).toBe(5);
    expect((await latchkey('kv', 'delete', 'cli/a')).code).toBe(0);
    expect(await latchkey('kv', 'get', 'cli/a')).toEqual({
      code: 4,
      stdout: '',
      stderr: 'latchkey: key not found: cli/a\n',
    });
  });

  it('lists a range of several pages', async () => {
    const keys = Array.from({ length: 16 }, (_, at) => `paged/${at.toString(16)}`.padEnd(512, 'x'));
    const body = JSON.stringify({ value: 'v'.repeat(400_000) });
    for (const key of [...keys, 'paged0']) await fetch(`${cluster.endpoints[0]}/v1/kv/${key}`, { method: 'PUT', body });
    const listed = (from: number, to: number) => ({
      count: to - from,
      more: false,
      entries: keys.slice(from, to).map((key) => ({ key })),
    });
    const page = (await json('kv', 'range', 'paged/')) as { revision: number };
    expect(page).toMatchObject(listed(0, 16));
    expect((await latchkey('kv', 'range', 'paged/', '--limit=1')).stderr).toContain('raise --limit');
    expect((await latchkey('kv', 'range', 'paged/', '--limit=8')).stderr).toBe(
      '8 of 16 keys; raise --limit to see more\n',
    );
    expect(await json('kv', 'range', 'paged/', '--all')).toMatchObject(listed(0, 16));
    expect(await json('kv', 'range', 'paged/1', '--to=paged/c', '--all')).toMatchObject(listed(1, 12));
    await latchkey('kv', 'delete', 'paged', '--prefix');
    expect(await json('kv', 'range', 'paged/', '--all', `--revision=${page.revision}`)).toMatchObject(listed(0, 16));
    expect((await latchkey('kv', 'range', 'paged/', '--all', '--limit=1')).code).toBe(2);
  });

  it('keeps the history of a configuration key, and rolls it back', async () => {
    const first = (await json('config', 'set', 'payments/limits/max', '100')) as { readonly revision: number };
    await latchkey('config', 'set', 'payments/limits/max', '200');
    await latchkey('config', 'rollback', 'payments/limits/max', '--to', String(first.revision));
    expect((await latchkey('config', 'get', 'payments/limits/max')).stdout).toBe('100\n');
    const history = await json('config', 'history', 'payments/limits/max');
    expect(history).toMatchObject({ versions: [{ value: 100 }, { value: 200 }, { value: 100 }] });
  });

  it('watches configuration from a revision on, until it is interrupted', { tags: ['posix'] }, async () => {
    const first = (await json('config', 'set', 'shop/open', 'true')) as { readonly revision: number };
    const watch = start(['config', 'watch', 'shop', '--json', '--from-revision', String(first.revision)], environment);
    expect(JSON.parse(await watch.nextLine())).toMatchObject({ type: 'set', key: 'open', value: true });
    await latchkey('config', 'delete', 'shop/open');
    expect(JSON.parse(await watch.nextLine())).toMatchObject({ type: 'delete', key: 'open' });
    watch.child.kill('SIGINT');
    expect((await watch.ended).code).toBe(0);
  });

  it(
    'runs a command under a lock, hands it the fencing token, and exits with its status',
    { tags: ['posix'] },
    async () => {
      const first = await latchkey('lock', 'job', '--', 'sh', '-c', 'echo $LATCHKEY_FENCING_TOKEN; exit 42');
      const second = await latchkey('lock', 'job', '--', 'sh', '-c', 'echo $LATCHKEY_FENCING_TOKEN');
      expect([first.code, second.code]).toEqual([42, 0]);
      expect(Number(second.stdout)).toBeGreaterThan(Number(first.stdout));
      expect((await latchkey('lock', 'job', '--', 'no-such-command')).code).toBe(127);
    },
  );

  it(
    'refuses a held lock in time, shows its holder, and passes Ctrl-C on to the command',
    { tags: ['posix'] },
    async () => {
      const holder = start(['lock', 'held', '--', 'sh', '-c', 'echo holding; exec sleep 60'], environment);
      expect(await holder.nextLine()).toBe('holding');
      const refused = await latchkey('lock', 'held', '--wait-timeout', '0s', '--', 'echo', 'must not run');
      expect(refused).toMatchObject({ code: 4, stdout: '' });
      expect(await json('locks', 'held')).toMatchObject({ holders: [{ owner: { pid: holder.child.pid } }] });
      holder.child.kill('SIGINT');
      expect((await holder.ended).code).toBe(130);
      expect((await latchkey('locks', 'held')).stdout).toBe('held is free\n');
    },
  );

  it(
    'tells the others which command holds the lock, but none of its arguments, however many there are',
    { tags: ['posix'] },
    async () => {
      const files = Array.from({ length: 500 }, (_, at) => `/var/log/app/${at}.log`);
      const script = ['/bin/sh', '-c', 'echo holding; exec sleep 60', 'backup', '--password=secret', ...files];
      const holder = start(['lock', 'backup', '--', ...script], environment);
      expect(await holder.nextLine()).toBe('holding');
      const { stdout } = await latchkey('locks', 'backup', '--json');
      expect(JSON.parse(stdout)).toMatchObject({ holders: [{ owner: { command: 'sh' } }] });
      expect(stdout).not.toContain('secret');
      holder.child.kill('SIGINT');
      await holder.ended;
    },
  );

  it('stops the command when the lock is lost', { tags: ['posix'] }, async () => {
    const args = [
      'lock',
      'lost',
      '--ttl',
      `${SHORT_TTL_MS}ms`,
      '--',
      'sh',
      '-c',
      'trap "echo stopped; exit 0" TERM; echo holding; while :; do sleep 0.05; done',
    ];
    const holder = start(args, environment);
    expect(await holder.nextLine()).toBe('holding');
    const { holders } = (await json('locks', 'lost')) as { readonly holders: readonly { readonly lease: string }[] };
    await latchkey('lease', 'revoke', holders[0]?.lease ?? '');
    const { code, stdout, stderr } = await holder.ended;
    expect({ code, stdout }).toEqual({ code: 6, stdout: 'holding\nstopped\n' });
    // The shell may say "Terminated" before.
    expect(stderr).toMatch(/^latchkey: lost the lock lost, stopped the command/m);
  });

  it('leads until Ctrl-C, and the next candidate follows', { tags: ['posix'] }, async () => {
    const leader = start(['elect', 'scheduler', 'host-a', '--json'], environment);
    expect(JSON.parse(await leader.nextLine())).toMatchObject({ event: 'elected', value: 'host-a' });
    const next = start(['elect', 'scheduler', 'host-b', '--json'], environment);
    leader.child.kill('SIGINT');
    expect((await leader.ended).code).toBe(0);
    expect(JSON.parse(await next.nextLine())).toMatchObject({ event: 'elected', value: 'host-b' });
  });

  it('grants, lists, renews and revokes a lease, and its key goes with it', async () => {
    const id = (await latchkey('lease', 'grant', '30s')).stdout.trim();
    await latchkey('kv', 'put', 'cli/leased', 'x', '--lease', id);
    expect((await latchkey('lease', 'list')).stdout).toContain(id);
    expect((await latchkey('lease', 'keepalive', id, '--once')).code).toBe(0);
    expect((await latchkey('lease', 'revoke', id)).code).toBe(0);
    expect((await latchkey('kv', 'get', 'cli/leased')).code).toBe(4);
    expect((await latchkey('lease', 'revoke', id)).code).toBe(4);
  });

  it.each(['status', 'kv put exit a', 'config set exit/a 1', 'member list'])(
    'leaves nothing open that keeps its process alive: %s',
    async (line) => {
      expect(await runProcess(line.split(' '), environment)).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/.\n$/),
      });
    },
  );

  it('answers errors as JSON when asked for JSON', async () => {
    const { code, stderr } = await latchkey('kv', 'get', 'nothing', '--json');
    expect(code).toBe(4);
    expect(JSON.parse(stderr)).toMatchObject({ error: { message: 'key not found: nothing' } });
  });
});

describe('latchkey without a cluster', () => {
  it.each([
    ['an unknown command', ['frobnicate'], 2, /^latchkey: unknown command 'frobnicate'[^\n]*\n$/],
    [
      'an endpoint that is none',
      ['status', '--endpoints', 'nowhere:x'],
      2,
      /^latchkey: endpoint "nowhere:x" must be like[^\n]*\n$/,
    ],
    [
      'a missing cluster file',
      ['node', '--config', '/nonexistent.yaml', '--node-id', 'n1'],
      2,
      /^latchkey: cluster file not found:[^\n]*\n$/,
    ],
    [
      'nobody at the endpoint',
      ['kv', 'get', 'a', '--timeout', '1s', '--endpoints', 'http://127.0.0.1:9'],
      3,
      /^latchkey: no connection within[^\n]*\n$/,
    ],
  ])('says what is wrong on one line: %s', async (_situation, args, code, line) => {
    const ended = await runProcess(args);
    expect(ended.code).toBe(code);
    expect(ended.stderr).toMatch(line);
  });

  it('says how to build it before it was built', () => {
    const clone = scratchDirectory();
    const launcher = join(clone, 'apps/cli/bin/latchkey.mjs');
    cpSync(CLI_ENTRY, launcher);
    const ended = spawnSync(process.execPath, [launcher, 'status'], { encoding: 'utf8' });
    expect(ended).toMatchObject({ status: 1, stdout: '' });
    expect(ended.stderr).toMatch(/^latchkey: not built yet; [^\n]*`npm run build`\n$/);
  });
});
