// Replicas on the released SDK beside those on this one, on a current node with TLS and authentication.
import * as common from '@nestjs/common';
import * as core from '@nestjs/core';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { connect, type ConnectOptions, type Latchkey, type PartitionContext } from '@latchkey/sdk';
import { whenAborted } from '../../../apps/sdk/src/waiting/races.js';
import * as nest from '../../../apps/sdk/src/nest/index.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { runCli } from '../../support/cli.js';
import { callCli } from '../../support/in-process-cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleased, importReleasedSdk, RELEASE } from './released-build.js';
import { endAbruptly } from '../../../apps/sdk/src/test-support/end-abruptly.js';

const ADMIN_TOKEN = 'a1'.repeat(32);
const EVERY_SECOND = '* * * * * *';

const CURRENT = { ...common, ...core, ...nest };
const OLD: typeof CURRENT = {
  ...(await importReleased<typeof common>('node_modules/@nestjs/common/index.js')),
  ...(await importReleased<typeof core>('node_modules/@nestjs/core/index.js')),
  ...(await importReleased<typeof nest>('dist/sdk/apps/sdk/src/nest/index.js')),
};
const sdk = await importReleasedSdk();

const authority = await TestAuthority.create();
let cluster: ServerCluster;
let endpoints: string[];

beforeAll(async () => {
  const { LATCHKEY_CLIENT_TLS_CA_FILE: _ca, ...tls } = tlsVariables('CLIENT', await authority.node());
  const settings = { ...tls, LATCHKEY_BOOTSTRAP_TOKEN: ADMIN_TOKEN };
  cluster = await ServerCluster.prepare({ size: 1, storage: 'memory', settings });
  cluster.startNode('n1');
  endpoints = [cluster.url('n1').replace('http:', 'https:')];
  vi.stubEnv('LATCHKEY_TOKEN', ADMIN_TOKEN);
  vi.stubEnv('LATCHKEY_CA', authority.caFile);
  await vi.waitFor(() => admin('role list'), { timeout: 60_000 });
});
afterAll(() => cluster[Symbol.asyncDispose]());
afterAll(() => authority.remove());

async function admin(words: string): Promise<string> {
  const { code, stdout, stderr } = await callCli(endpoints, words.split(' '));
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

async function optionsFor(role: string, ...grants: string[]): Promise<ConnectOptions> {
  await admin(`role create ${role}`);
  for (const grant of grants) await admin(`role grant ${role} ${grant}`);
  return { endpoints, tls: { ca: authority.ca }, token: await admin(`token create ${role} --role ${role}`) };
}

async function startReplica(build: typeof CURRENT, options: ConnectOptions, work: (context: nest.CronContext) => void) {
  const { CronOnce, LatchkeyModule, Module, NestFactory } = build;
  class Reports {
    @CronOnce(EVERY_SECOND, { name: 'report' }) send(context: nest.CronContext) {
      work(context);
    }
  }
  @Module({ imports: [LatchkeyModule.forRoot(options)], providers: [Reports] })
  class Application {}
  const app = await NestFactory.createApplicationContext(Application, { logger: false, abortOnError: false });
  let closed: Promise<void> | undefined;
  const stop = () => (closed ??= app.close());
  onTestFinished(stop);
  return { stop };
}

it('replicas of the release and of this build run each fire time once, through an upgrade and a rollback', async () => {
  const options = await optionsFor('old', 'lock lock cron/report', 'read,write key cron/report');
  const fireTimes: number[] = [];
  const work = ({ fireTime }: nest.CronContext) => void fireTimes.push(fireTime.getTime());
  const runs = (count: number) => expect.poll(() => fireTimes.length).toBeGreaterThanOrEqual(fireTimes.length + count);
  await using client = await connect(await optionsFor('new', 'job report'));
  const catchingUp = () => client.cron('report', EVERY_SECOND, work, { catchUp: true });

  const old = await startReplica(OLD, options, work);
  await runs(1);
  const [plain, current] = [await catchingUp(), await startReplica(CURRENT, options, work)];
  await runs(3);
  await Promise.all([old.stop(), plain.stop()]);
  await runs(1);
  const rolledBack = await startReplica(OLD, options, work);
  await current.stop();
  await runs(1);
  await rolledBack.stop();
  // The record of the last run is now older than the claim, which must not look like a missed run.
  await using _job = await catchingUp();
  await runs(1);
  expect(fireTimes).toEqual([...new Set(fireTimes)]);
});

const settings = { catchUp: true, logger: { warn() {}, error() {} } };
/** With catchUp, an old claim starts a yearly job at once. */
const makeDue = (client: Latchkey, name: string) => client.kv.put(`cron/${name}`, '2020-01-01T00:00:00.000Z');

it.each(['old', 'new'])(
  'the %s replica hands its checkpoint to the other build, which obeys its controls',
  async (age) => {
    const name = `relay-${age}`;
    const options = await optionsFor(name, `job ${name}`);
    await using one = await (age === 'old' ? sdk.connect : connect)(options);
    await using other = await (age === 'old' ? connect : sdk.connect)(options);
    await makeDue(one, name);
    const checkpoints: unknown[] = [];
    const work = async ({ checkpoint, save, signal }: nest.CronContext) => {
      const isFirst = checkpoints.length === 0;
      if (isFirst) await save('half');
      checkpoints.push(checkpoint);
      if (isFirst) await whenAborted(signal);
    };
    const leaving = await one.cron(name, '@yearly', work, settings);
    await expect.poll(() => checkpoints).toHaveLength(1);
    await using _job = await other.cron(name, '@yearly', work, settings);
    await leaving.stop();
    const controls = one.job(name);
    await expect.poll(() => controls.status()).toMatchObject({ lastRun: { outcome: 'succeeded' } });
    expect(await controls.pause({ author: 'ada' })).toMatchObject({ isObeyed: true });
    expect(await controls.run({ author: 'bob' })).toMatchObject({
      outcome: 'succeeded',
      request: { author: 'bob' },
    });
    expect(checkpoints).toEqual([undefined, 'half', undefined]);
    expect(await other.job(name).status()).toMatchObject({ paused: { author: 'ada' } });
    const history = await other.job(name).history();
    expect(history).toEqual(await controls.history());
    expect(history.slice(0, 4)).toMatchObject([
      { outcome: 'succeeded' },
      { kind: 'paused' },
      { outcome: 'succeeded' },
      { outcome: 'interrupted' },
    ]);
  },
);

it('shows a run that this build gave up after 20 interruptions, and does not repeat it', async () => {
  const options = await optionsFor('looping', 'job looping');
  await using old = await sdk.connect(options);
  await makeDue(old, 'looping');
  const hang = vi.fn(() => new Promise(() => undefined));
  for (let count = 1; count <= 20; count += 1) {
    const stopped = await connect(options);
    await using _ = { [Symbol.asyncDispose]: () => endAbruptly(stopped) };
    await stopped.cron('looping', '@yearly', hang, settings);
    await expect.poll(() => hang).toHaveBeenCalledTimes(count);
  }
  await using last = await connect(options);
  const job = await last.cron('looping', '@yearly', hang, settings);
  await expect.poll(() => old.job('looping').status()).toMatchObject({ state: 'failed', needsAttention: true });
  await job.stop();
  const why = 'interrupted 20 times in a row without a new checkpoint';
  expect((await callCli(endpoints, ['jobs', 'looping'])).stdout).toContain(why);
  const released = await runCli(endpoints, ['jobs', 'looping'], RELEASE.cli);
  expect(released.stdout).toContain(why);

  const work = vi.fn<() => void>();
  await using _job = await old.cron('looping', '@yearly', work, settings);
  expect(await old.job('looping').run()).toMatchObject({ outcome: 'succeeded' });
  expect([hang.mock.calls.length, work.mock.calls.length]).toEqual([20, 1]);
});

it('runs a task once across both builds, and gives each the result', async () => {
  const options = await optionsFor('tasks', 'once migrate');
  await using old = await sdk.connect(options);
  await using current = await connect(options);
  for (const [version, clients] of [
    [old, current],
    [current, old],
  ].entries()) {
    const migrate = vi.fn(() => 42);
    for (const client of clients) expect(await client.runOnce(`migrate/${version}`, migrate)).toBe(42);
    expect(migrate).toHaveBeenCalledOnce();
  }
});

it('a released member shares its partitions, and hands them over with their checkpoints', async () => {
  const options = await optionsFor('feeds', 'partitions feeds');
  await using first = await sdk.connect(options);
  await using second = await connect(options);
  const checkpoints: unknown[] = [];
  const handler = async ({ checkpoint, save }: PartitionContext) => {
    await save('saved');
    checkpoints.push(checkpoint);
  };
  const leaver = await first.partitions('feeds', { count: 4, settleMs: 0 }).join(handler);
  await expect.poll(() => checkpoints).toHaveLength(4);
  await using group = await second.partitions('feeds', { count: 4, settleMs: 0, owner: 'second' }).join(handler);
  await expect.poll(() => checkpoints).toHaveLength(6);
  await leaver.leave();
  await expect.poll(() => checkpoints.slice(4)).toEqual(Array(4).fill('saved'));
  expect(await group.ownerOf('0')).toMatchObject({ owner: 'second' });
});
