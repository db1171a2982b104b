// @module-tag linux
import { execFileSync } from 'node:child_process';
import { inspect } from 'node:util';
import { Test } from '@nestjs/testing';
import { connect, Latchkey, PermissionDeniedError } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import {
  CronOnce,
  LatchkeyModule,
  LeaderOnly,
  Locked,
  OnConfigChange,
  Partitioned,
} from '../../../apps/sdk/src/nest/index.js';
import { run } from '../../support/cli.js';
import { callCli } from '../../support/in-process-cli.js';
import { SecuredCluster } from '../../support/secured-cluster.js';

const YEARLY = '0 0 1 1 *';

let cluster: SecuredCluster;
beforeAll(async () => {
  cluster = await SecuredCluster.start({ size: 1 });
  vi.stubEnv('LATCHKEY_TOKEN', cluster.adminToken);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const admin = (...words: string[]) => callCli([cluster.url], words);

/** Runs the commands in a message, as a shell splits them, and returns what they grant. */
async function runPrinted(message: string): Promise<string[]> {
  const granted: string[] = [];
  for (const [, command] of message.matchAll(/^ *latchkey (role grant .*)/gm)) {
    const words = String(execFileSync('sh', ['-c', `printf '%s\\n' ${command}`]))
      .trimEnd()
      .split('\n');
    expect(await admin(...words)).toMatchObject({ code: 0 });
    granted.push(
      words
        .filter((word) => word !== '--')
        .slice(3)
        .join(' '),
    );
  }
  return granted;
}

class Worker {
  @LeaderOnly('relay') async relay() {}
  @LeaderOnly('granted') async granted() {}
  @CronOnce(YEARLY, { name: 'Worker.report' }) report() {}
  @CronOnce(YEARLY, { name: "-it's $HOME" }) odd() {}
  @Partitioned('outbox', { count: 2 }) async send() {}
  @OnConfigChange(['base', 'shop']) changed() {}
  @Locked(['orders/:0', 'ledger', ':0']) async charge(_id: string) {}
}
const FEATURES = [{ namespace: 'shop' }, { namespace: 'db', reveal: true }];
const SETTINGS = ['read config shop', 'reveal config db'];
const LOCKS = ['lock lock orders/*', 'lock lock ledger'];
const JOBS = ['lock election relay', 'partitions outbox', 'job Worker.report', "job -it's $HOME"];

it.each([
  { role: 'jobs', features: [], runJobs: true, missing: ['read config shop', ...LOCKS, ...JOBS] },
  { role: 'all', features: FEATURES, runJobs: true, missing: [...SETTINGS, ...LOCKS, ...JOBS] },
  { role: 'script', features: FEATURES, runJobs: false, missing: [...SETTINGS, ...LOCKS] },
])('a failed Nest start prints the commands that let it start: $role', async ({ role, features, runJobs, missing }) => {
  const { token } = await cluster.issue(role, [
    { permission: 'read', resource: 'config', name: 'base' },
    { permission: 'lock', resource: 'election', name: 'granted' },
  ]);
  const start = async () => {
    const imports = [
      LatchkeyModule.forRoot({ endpoints: [cluster.url], token, runJobs }),
      LatchkeyModule.forFeature(features),
    ];
    return (await Test.createTestingModule({ imports, providers: [Worker] }).compile()).init();
  };
  const error = await start().catch((refusal) => refusal);
  expect(error).toBeInstanceOf(PermissionDeniedError);
  expect(error.stack).toContain(error.message);
  expect(await runPrinted(inspect(error))).toEqual(missing);
  await (await start()).close();
});

it('a refused cron, join, runOnce or once names its command, which revoke undoes', async () => {
  const { token } = await cluster.issue('plain', []);
  await using client = await connect({ endpoints: [cluster.url], token });
  const calls = {
    'job a*': async () => (await client.cron('a*b', YEARLY, String)).stop(),
    'partitions feeds': async () => (await client.partitions('feeds', { count: 1 }).join(String)).leave(),
    'once migrate': () => client.runOnce('migrate/v1', () => undefined),
    'once db/migrate': () => client.runOnce('db/migrate/v1/users', () => undefined),
    'once mail': () => client.runOnce('mail/alice', () => undefined),
    'once seed-*': () => client.runOnce('seed-v1', () => undefined),
  };
  for (const [grant, call] of Object.entries(calls)) {
    expect(await runPrinted(await call().then(String, String))).toEqual([grant]);
    await call();
    const revoked = await admin('--json', 'role', 'revoke', 'plain', ...grant.split(' '));
    expect(JSON.parse(revoked.stdout).grants).toEqual([]);
  }
  const once = () =>
    run(['once', 'a b', '--', 'echo', 'ran'], { LATCHKEY_ENDPOINTS: cluster.url, LATCHKEY_TOKEN: token });
  const refused = await once();
  expect(refused).toMatchObject({ code: 9, stdout: '' });
  await runPrinted(refused.stderr);
  expect(await once()).toMatchObject({ code: 0, stdout: 'ran\n' });
});

it("the command names the token's role, and covers no records of a job with a longer name", async () => {
  await admin('role', 'create', 'reports');
  const { token } = JSON.parse((await admin('--json', 'token', 'create', 'svc', '--role', 'reports')).stdout);
  await using client = await connect({ endpoints: [cluster.url], token });
  const start = async () => (await client.cron('report', YEARLY, String, { catchUp: true })).stop();
  expect(await runPrinted(await start().then(String, inspect))).toEqual(['job report']);
  await start();
  await expect(client.kv.get('latchkey-jobs/report-2/run')).rejects.toThrow(PermissionDeniedError);
});

it('the grant of a job or a run covers no key of one with a longer name', async () => {
  const { token } = await cluster.issue('exact', []);
  for (const words of ['job daily', 'once setup']) await admin('role', 'grant', 'exact', ...words.split(' '));
  await using client = await connect({ endpoints: [cluster.url], token });
  for (const key of ['cron/daily2', 'cron/daily-b', 'once/setup2', 'once/setup b']) {
    await expect(client.kv.get(key)).rejects.toThrow(PermissionDeniedError);
    await expect(client.kv.put(key, '')).rejects.toThrow(PermissionDeniedError);
  }
  await expect(client.kv.put('cron/daily b', '')).rejects.toThrow(PermissionDeniedError);
  for (const name of ['setup', 'setup/v2']) await client.runOnce(name, () => undefined);
  const job = await client.cron('daily', YEARLY, String);
  const jobs = (...words: string[]) =>
    run(['--json', 'jobs', ...words], { LATCHKEY_ENDPOINTS: cluster.url, LATCHKEY_TOKEN: token });
  expect(await jobs('daily', '--run')).toMatchObject({ code: 0 });
  const listed = async (...words: string[]) => JSON.parse((await jobs(...words)).stdout).jobs;
  const expected = [{ name: 'daily', lastRun: { outcome: 'succeeded' } }];
  expect([await listed(), await listed('daily')]).toMatchObject([expected, expected]);
  await job.stop();
});

it('a shorthand that was stored as a prefix keeps its meaning until it is revoked', async () => {
  const { token } = await cluster.issue('stored', [
    { permission: 'lock', resource: 'lock', name: 'once/old' },
    { permission: 'read', resource: 'key', name: 'once/old' },
    { permission: 'write', resource: 'key', name: 'once/old' },
  ]);
  await using client = await connect({ endpoints: [cluster.url], token });
  await client.kv.put('once/old2', '');
  expect(JSON.parse((await admin('--json', 'role', 'revoke', 'stored', 'once', 'old')).stdout).grants).toEqual([]);
});

it('a cluster that is held back stores no grant that the previous release cannot read', async () => {
  await using old = await SecuredCluster.start({ size: 1, settings: { LATCHKEY_MAX_CLUSTER_VERSION: '9' } });
  await old.issue('early', []);
  const grant = (name: string) =>
    run(['role', 'grant', 'early', 'job', name], { LATCHKEY_ENDPOINTS: old.url, LATCHKEY_TOKEN: old.adminToken });
  expect((await grant('report')).stderr).toMatch(/needs cluster version 10.*job 'report\*'/);
  expect(await grant('report*')).toMatchObject({ code: 0 });
});

it('a shorthand takes one name or pattern', async () => {
  await cluster.issue('names', []);
  const grant = (words: string) => admin('role', 'grant', 'names', ...words.split(' '));
  for (const words of ['job', 'job ', 'once a b', 'partitions a/b']) expect((await grant(words)).code).toBe(2);
  for (const words of ['all', 'all ', 'all a/', 'all latchkey-']) expect((await grant(words)).code).toBe(2);
  const given = ['partitions a*', 'read config base', 'all shop.', 'job db/report', 'once migrate', 'all *'];
  for (const words of given) await grant(words);
  const listed = async () =>
    [...(await admin('role', 'list')).stdout.matchAll(/^names +(.*)/gm)].map(([, text]) => text);
  expect(await listed()).toEqual(given);
  for (const words of given) await admin('role', 'revoke', 'names', ...words.split(' '));
  expect(await listed()).toEqual(['-']);
});

it('a service with every feature starts after three commands, and reaches nothing else', async () => {
  const ran = new Set<string>();
  class Shop {
    @LeaderOnly('shop.relay') async relay() {
      ran.add('relay');
    }
    @CronOnce('* * * * * *', { name: 'shop.report', catchUp: true }) report() {
      ran.add('report');
    }
    @Partitioned('shop.outbox', { count: 2 }) async send() {
      ran.add('send');
    }
    @OnConfigChange('shop.app') changed() {}
    @Locked('shop.orders/:0') async charge(_id: string) {}
  }
  await admin('role', 'create', 'shop');
  await admin('role', 'grant', 'shop', 'all', 'shop.');
  const token = (await admin('token', 'create', 'shop', '--role', 'shop')).stdout.trim();
  const imports = [
    LatchkeyModule.forRoot({ endpoints: [cluster.url], token }),
    LatchkeyModule.forFeature([{ namespace: 'shop.app' }]),
  ];
  const app = await (await Test.createTestingModule({ imports, providers: [Shop] }).compile()).init();
  onTestFinished(() => app.close());
  const client = app.get(Latchkey);
  await app.get(Shop).charge('42');
  await client.runOnce('shop.migrate/v1', () => client.kv.put('shop.version', '1'));
  await expect.poll(() => ran.size).toBe(3);
  const others = [
    () => client.lock('shopping').acquire(),
    () => client.kv.get('shopping'),
    () => client.runOnce('other', String),
    () => client.config('shop.app').set('max', 1),
  ];
  for (const call of others) await expect(call()).rejects.toThrow(PermissionDeniedError);
});
