import { once } from 'node:events';
import type { Grant, ProblemList } from '@latchkey/contracts';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { run, runCli } from '../../support/cli.js';
import { bearer, SecuredCluster } from '../../support/secured-cluster.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { LATCHKEY, startShell } from '../../support/shell.js';
import { apply, countsOf, listOf, SILENT } from './asking.js';

async function billing(endpoints: readonly string[], token?: string): Promise<Latchkey> {
  const client = await connect({ endpoints, clientName: 'billing', sessionTtlMs: 120_000, ...(token && { token }) });
  onTestFinished(() => client.close());
  await client.config('billing').set('limit', 5);
  (await client.config('billing').live('', { apply, reveal: true })).on('error', () => undefined);
  return client;
}

const namesOf = ({ problems }: ProblemList): string[] => problems.map(({ kind, name }) => `${kind} ${name}`);

it('has one list in the route, the metrics, the CLI and doctor, whose command ends a rejection', async () => {
  await using cluster = await ServerCluster.start({ storage: 'memory' });
  const { endpoints } = cluster;
  const client = await billing(endpoints);
  await expect.poll(async () => (await runCli(endpoints, ['problems'])).code).toBe(0);
  expect(await countsOf(cluster.url('n1'))).toEqual({
    lock: 0,
    election: 0,
    once: 0,
    setting: 0,
    job: 0,
    partitions: 0,
  });

  const { revision } = await client.config('billing').set('limit', -1, { force: true });
  const fail = (): never => {
    throw new Error('no \x1b[31mbank');
  };
  await client.cron('invoices', '0 3 1 1 *', fail, { logger: SILENT });
  await runCli(endpoints, ['jobs', 'invoices', '--run']);
  await client.partitions('feeds', { names: ['acme'], logger: SILENT }).join(fail);
  for (const url of endpoints) {
    const all = ['setting billing', 'job invoices', 'partitions feeds'];
    await expect.poll(async () => namesOf(await listOf(url))).toEqual(all);
    await expect
      .poll(() => countsOf(url))
      .toEqual({ lock: 0, election: 0, once: 0, setting: 1, job: 1, partitions: 1 });
  }
  const { code, stdout } = await runCli(endpoints, ['problems']);
  expect(code).toBe(1);
  expect(stdout).toMatch(/^setting billing: 1 instance rejects .*\n {2}billing@.*: .*limit must not be negative/);
  expect(stdout).toContain('no \\x1b[31mbank\n');
  expect(stdout).toContain('  -> latchkey jobs invoices --rerun');
  expect(stdout).toContain('To see more: latchkey partitions feeds');
  const doctor = await runCli(endpoints, ['doctor']);
  expect(doctor.stdout).toContain('3 problems. Run "latchkey problems".');
  expect(doctor.stdout).not.toContain('no problems found');

  const [{ command = '' } = {}] = JSON.parse((await runCli(endpoints, ['problems', '--json'])).stdout).problems;
  expect(command).toBe(`latchkey config undo billing --revision ${revision}`);
  expect((await runCli(endpoints, command.split(' ').slice(1))).code).toBe(0);
  await expect.poll(async () => namesOf(await listOf(cluster.url('n2')))).not.toContain('setting billing');
});

it('blames the layer with the bad value, and takes back only that value', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000 });
  onTestFinished(() => client.close());
  await client.config('shared').set('limit', 5);
  (await client.layers(['shared', 'shop']).live('', { apply, reveal: true })).on('error', () => undefined);
  await client.config('shared').set('limit', -1, { force: true });
  await client.config('shop').set('colour', 'red');
  await client.config('shared').set('region', 'eu');
  const command = expect.stringMatching(/^latchkey config undo shared\/limit --revision \d+$/);
  await expect.poll(() => listOf(cluster.url('n1'))).toMatchObject({ problems: [{ name: 'shared', command }] });
  const offered = (await listOf(cluster.url('n1'))).problems[0]?.command ?? '';
  expect((await runCli(cluster.endpoints, offered.split(' ').slice(1))).code).toBe(0);
  await expect.poll(() => listOf(cluster.url('n1'))).toMatchObject({ problems: [], complete: true });
});

it('gives neither name nor cause to a token that may not read it, and a secret to none', async () => {
  await using cluster = await SecuredCluster.start({
    size: 1,
    settings: { LATCHKEY_ENCRYPTION_KEYS: `k:${btoa('k'.repeat(32))}` },
  });
  const client = await billing([cluster.url], cluster.adminToken);
  await client.config('billing').set('limit', 'hunter2', { secret: true, force: true });
  const seenBy = async (identity: string, grants?: readonly Grant[]): Promise<string> => {
    const headers = bearer((await cluster.issue(identity, grants)).token);
    const read = async (path: string): Promise<string> => (await fetch(cluster.url + path, { headers })).text();
    await expect.poll(() => read('/metrics')).toContain('latchkey_problems{kind="setting"} 1');
    return (await read('/v1/problems')) + (await read('/metrics'));
  };
  const stranger = await seenBy('stranger', []);
  expect(stranger).not.toContain('billing');
  expect(stranger).toContain('"hiddenCount":1');
  expect(stranger).toContain('latchkey_problem{kind="setting"} 1');
  const reader = await seenBy('reader', [{ permission: 'read', resource: 'config', name: 'billing' }]);
  expect(reader).toContain('latchkey_problem{kind="setting",problem_name="billing"} 1');
  expect(reader + (await seenBy('root'))).not.toContain('hunter2');
  expect((await run(['problems'], { LATCHKEY_ENDPOINTS: cluster.url })).code).toBe(8);
});

it('hides a job from a token that may read only some of its keys', async () => {
  await using cluster = await SecuredCluster.start({ size: 1 });
  const client = await billing([cluster.url], cluster.adminToken);
  await client.cron('invoices', '0 3 1 1 *', () => Promise.reject(new Error('no bank')), { logger: SILENT });
  await client
    .job('invoices')
    .run()
    .catch(() => undefined);
  const seenBy = async (identity: string, ...names: readonly string[]): Promise<string> => {
    const { token } = await cluster.issue(
      identity,
      names.map((name) => ({ permission: 'read', resource: 'key', name })),
    );
    return (await fetch(`${cluster.url}/v1/problems`, { headers: bearer(token) })).text();
  };
  let count = 0;
  await expect.poll(() => seenBy(`both-${++count}`, 'cron/invoices', 'latchkey-jobs/invoices/')).toContain('no bank');
  for (const name of ['cron/invoices', 'latchkey-jobs/invoices/'])
    expect(JSON.parse(await seenBy(`one-${++count}`, name))).toMatchObject({ problems: [], hiddenCount: 1 });
});

it('stays empty while a group starts, and while a job and the group are handed over', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const started: string[] = [];
  const work =
    (name: string) =>
    async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      started.push(name);
      await once(signal, 'abort');
      signal.throwIfAborted();
    };
  const start = async (): Promise<Latchkey> => {
    const client = await billing(cluster.endpoints);
    await client.cron('export', '0 3 1 1 *', work('job'), { catchUp: true, logger: SILENT });
    await client.partitions('feeds', { names: ['acme'], settleMs: 500, logger: SILENT }).join(work('feed'));
    return client;
  };
  const seen = new Set<string>();
  const look = async (): Promise<number> => {
    for (const { cause } of (await listOf(cluster.url('n1'))).problems) seen.add(cause);
    return started.length;
  };
  let replica = await start();
  replica
    .job('export')
    .run()
    .catch(() => undefined);
  for (const count of [2, 4]) {
    await expect.poll(look, { interval: 5 }).toBe(count);
    await replica.shutdown({ timeoutMs: 2_000 });
    await look();
    replica = await start();
  }
  expect([...seen]).toEqual([]);
});

it('says that the list is incomplete without a leader, and does not exit with 0', async () => {
  await using cluster = await ServerCluster.start({ size: 2, storage: 'memory' });
  // A node that has never caught up cannot tell whether authentication is on, and refuses the request.
  await expect.poll(() => listOf(cluster.url('n1'))).toMatchObject({ complete: true });
  await cluster.kill('n2');
  await expect.poll(() => listOf(cluster.url('n1'))).toMatchObject({ problems: [], complete: false });
  const ended = await runCli([cluster.url('n1')], ['problems']);
  expect(ended).toMatchObject({ code: 3, stdout: expect.stringContaining('The list is incomplete') });
  expect(await countsOf(cluster.url('n1'))).toEqual({
    lock: 0,
    election: 0,
    once: 0,
    setting: 0,
    job: 0,
    partitions: 0,
  });
});

it(
  'warns a terminal of a forced write that is rejected, and leaves a pipe alone',
  { tags: ['linux', 'script'] },
  async () => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const { endpoints } = cluster;
    await billing(endpoints);
    const shell = (command: string, pty: boolean): Promise<object> => startShell(command, { pty, endpoints }).ended;
    const quiet = { code: 0, output: expect.not.stringContaining('reject') };
    const warned = {
      code: 0,
      output: expect.stringMatching(/reject the settings.*must not be negative.*config undo billing/s),
    };
    expect(await shell(`${LATCHKEY} config set billing/limit 7`, true)).toEqual(quiet);
    expect(await shell(`${LATCHKEY} config set billing/limit --force -- -1`, false)).toEqual(quiet);
    // A stall can outlast the moment for which the command waits.
    let limit = -1;
    await expect.poll(() => shell(`${LATCHKEY} config set billing/limit --force -- ${--limit}`, true)).toEqual(warned);
    const importing = (): string =>
      `echo '{"limit":${--limit}}' | ${LATCHKEY} config import billing - --format json --force`;
    await expect.poll(() => shell(importing(), true)).toEqual(warned);
  },
);
