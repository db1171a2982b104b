// Programs and scripts that were written for 0.4.0. The expected results are those of that release, as `test:release` checks.
import { randomUUID } from 'node:crypto';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type * as currentSdk from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { runCli, start } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';
import type { Build } from './program-builds.js';

const PASSWORD = 'correct-horse-battery';
const SECRET = { key: 'db/password', value: PASSWORD, secret: true };
const DB = { host: 'a', password: PASSWORD };

export function testPrograms(build: Build): void {
  describe.each([build])('a program of 0.4.0, on $version', ({ sdk, cli, node }) => {
    let cluster: ServerCluster;
    let client: currentSdk.Latchkey;
    beforeAll(async () => {
      cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
      cluster.startNode('n1', { ...node, settings: { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() } });
      await cluster.leader();
      client = await sdk.connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
      await vi.waitFor(() => client.config('any').plan([SECRET]), 60_000);
    });
    afterAll(async () => {
      await client?.close();
      await cluster[Symbol.asyncDispose]();
    });

    const valuesOf = async (config: currentSdk.ConfigClient): Promise<object> =>
      Object.fromEntries((await config.getAll('', { reveal: true })).map(({ key, value }) => [key, value]));

    it.each([
      ['a stand-in', 'set-as-a-secret', {}],
      ['a stand-in of the least length', 'set-as-a-secret', { minLength: 12 }],
      ['the mask', '********', {}],
    ])('stores an object with %s for a secret that its schema requires', async (_name, password, rules) => {
      const config = client.config(randomUUID());
      await config.setSchema('db', {
        required: ['host', 'password'],
        properties: { password: { type: 'string', ...rules } },
      });
      await config.apply([{ key: 'db', value: { host: 'a', password } }, SECRET]);
      await config.set('db', { host: 'b', password });
      expect(await valuesOf(config)).toMatchObject({ db: { host: 'b' }, 'db/password': PASSWORD });
    });

    it('keeps its secret when it imports a stand-in again', async () => {
      const config = client.config(randomUUID());
      const db = { host: 'a', password: 'set-as-a-secret' };
      await config.apply([{ key: 'db', value: db }, SECRET]);
      await config.import(JSON.stringify({ db }), { format: 'json' });
      expect(await valuesOf(config)).toMatchObject({ 'db/password': PASSWORD });
    });

    it.each(['********', PASSWORD])(
      'stores a secret, and then an object whose schema requires it, as %s',
      async (password) => {
        const config = client.config(randomUUID());
        await config.setSchema('db', { required: ['password'] });
        await config.apply([SECRET]);
        await config.set('db', { host: 'a', password });
        expect(await valuesOf(config)).toMatchObject({ db: { host: 'a' }, 'db/password': PASSWORD });
      },
    );

    it('rolls back to an object with an overridden field', async () => {
      const config = client.config(randomUUID());
      await config.set('db', { host: 'a', password: 'unset' });
      const { revision } = await config.apply([SECRET]);
      const before = await valuesOf(config);
      for (const back of [
        () => config.undo(),
        () => config.rollbackAll({ toRevision: revision }),
        () => config.rollback('db', { toRevision: revision }),
      ]) {
        await config.set('db', { host: 'b' });
        await back();
        expect(await valuesOf(config)).toEqual(before);
      }
    });

    it('ends a secret in a transaction', async () => {
      const config = client.config(randomUUID());
      const db = `config/${config.namespace}/db`;
      await config.apply([SECRET]);
      await client.kv
        .txn()
        .then(sdk.operation.delete(`${db}/password`), sdk.operation.put(db, JSON.stringify(DB)))
        .commit();
      expect(await valuesOf(config)).toEqual({ db: DB });
    });

    it('plans a key that would be too long in another layer of its reader', async () => {
      await using reader = await sdk.connect({ endpoints: cluster.endpoints });
      await reader.layers(['defaults-of-all-services', 'shop']).live('');
      const command = ['config', 'set', `shop/${'k'.repeat(490)}`, '1', '--check', '--dry-run'];
      expect(await runCli(cluster.endpoints, command, cli)).toMatchObject({ code: 0, stderr: '' });
    });

    it('logs an object that holds its client as JSON', async () => {
      await using latchkey = await sdk.connect({ endpoints: cluster.endpoints });
      expect(JSON.parse(JSON.stringify({ order: 7, latchkey }))).toMatchObject({ order: 7 });
    });

    it('runs two commands that read a redirected token file as /dev/stdin', async () => {
      const script = '{ "$@" && "$@"; } < token';
      const cwd = mkdtempSync(join(tmpdir(), 'latchkey-'));
      onTestFinished(() => rmSync(cwd, { recursive: true }));
      writeFileSync(join(cwd, 'token'), 'unchecked');
      const command = [process.execPath, cli, 'status', '--endpoints', cluster.url('n1'), '--token-file', '/dev/stdin'];
      const { stdout } = await promisify(execFile)('sh', ['-c', script, 'sh', ...command], { cwd });
      expect(stdout).toContain('n1');
    });

    it('stops its only voter, whose learners have never started', async () => {
      for (const id of ['n2', 'n3']) {
        const absent = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
        onTestFinished(() => void absent.close());
        await once(absent, 'listening');
        const url = `http://127.0.0.1:${(absent.address() as AddressInfo).port}`;
        expect(await runCli(cluster.endpoints, ['member', 'add', id, url], cli)).toMatchObject({ code: 0 });
      }
      expect(await runCli(cluster.endpoints, ['wait-safe-to-stop', '--timeout', '20s'], cli)).toMatchObject({
        code: 0,
      });
    });
  });

  /** Runs the statements as a node's transport, and exits. */
  const pluginThatRuns = (statements: string): string => `
  import { execFileSync } from 'node:child_process';
  export function createTransport() {
    const run = (command, ...args) => console.log(execFileSync(command, args, { encoding: 'utf8' }));
    ${statements}
    process.exit(0);
  }`;

  describe.each([build])('a node of 0.4.0, on $version', { tags: ['linux', 'jemalloc'] }, ({ cli }) => {
    async function clusterFile(settings: object, plugin = ''): Promise<string> {
      const folder = mkdtempSync(join(tmpdir(), 'latchkey-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const [port, peerPort] = await freePorts(2);
      const nodes = [{ id: 'n1', peerUrl: `http://127.0.0.1:${peerPort}`, client: { port } }];
      const cluster = { clusterId: 'tools', secret: randomUUID(), storage: 'memory', nodes, ...settings };
      writeFileSync(join(folder, 'plugin.mjs'), plugin);
      writeFileSync(join(folder, 'cluster.json'), JSON.stringify(cluster));
      return join(folder, 'cluster.json');
    }

    it.each([
      // A tool that enters a namespace, such as `unshare --user`, fails in a process with a second thread.
      ['starts a tool that must have only one thread', `run('grep', 'Threads', '/proc/self/status');`, 'Threads:\t1\n'],
      ['starts a tool with default options', `run('sh', '-c', 'echo "\${NODE_OPTIONS:-defaults}"');`, 'defaults\n'],
      ['starts a tool with a small heap', `run(process.execPath, '--max-heap-size=24', '-p', '"fits"');`, 'fits\n'],
      // An addon that is loaded with RTLD_DEEPBIND would free jemalloc's blocks with glibc.
      [
        "needs the system's allocator",
        `run('sh', '-c', 'grep -c jemalloc /proc/$PPID/maps | sed s/^/maps:/');`,
        'maps:0\n',
      ],
      [
        'relies on the thresholds at which glibc returns memory',
        `run('printenv', 'MALLOC_MMAP_THRESHOLD_', 'MALLOC_TRIM_THRESHOLD_');`,
        '131072\n8388608\n',
      ],
    ])('has a plug-in that %s', async (_, statements, expected) => {
      const file = await clusterFile({ transport: './plugin.mjs' }, pluginThatRuns(statements));
      const env = { MALLOC_CONF: 'background_thread:true', NODE_OPTIONS: '' };
      const ended = await start(['node', '--config', file, '--id', 'n1'], env, cli).ended;
      expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining(expected) });
    });

    it('starts with limits for the whole heap and its old generation', { tags: ['node24'] }, async () => {
      const env = { ...process.env, NODE_OPTIONS: '--max-heap-size=512 --max-old-space-size=400' };
      const node = new Program('node24', [cli, 'node', '--config', await clusterFile({}), '--id', 'n1'], { env });
      onTestFinished(async () => void (await node.stop()));
      await expect(node.printed(/"started"/)).resolves.not.toBeNull();
    });
  });
}
