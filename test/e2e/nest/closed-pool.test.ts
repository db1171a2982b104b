// A provider that starts jobs and partitions through the injected client, and closes its pool in a shutdown hook.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { afterAll, beforeAll, describe, it } from 'vitest';
import * as sdk from '@latchkey/sdk';
import { LatchkeyModule } from '../../../apps/sdk/src/nest/index.js';
import { ServerCluster } from '../../support/server-cluster.js';

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const HOOKS = ['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'];
const QUIET = { logger: { warn() {}, error() {} } };
const ONE_PARTITION = { ...QUIET, count: 1, settleMs: 0 };
const CATCH_UP = { ...QUIET, catchUp: true };

async function withHook(hook: string, work: () => unknown, options: { waitForClientWork?: false } = {}) {
  const imports = [LatchkeyModule.forRoot({ endpoints: cluster.endpoints, ...options })];
  @Module({ imports, providers: [{ provide: 'hooks', useValue: { [hook]: work } }] })
  class App {}
  const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  return { app, client: app.get(sdk.Latchkey) };
}

it.concurrent('saves no checkpoint of a partition past an item that met the closed pool', async ({ expect }) => {
  let [isOpen, checkpoint] = [true, ''];
  const { app, client } = await withHook('onApplicationShutdown', () => (isOpen = false));
  const group = await client.partitions(randomUUID(), ONE_PARTITION).join(async ({ save }) => {
    await expect.poll(() => isOpen).toBe(false);
    checkpoint = await save(1).then(
      () => 'saved',
      () => 'refused',
    );
  });
  await expect.poll(() => group.owned).toEqual(['0']);
  await app.close();
  await expect.poll(() => checkpoint).not.toBe('');
  expect(checkpoint).toBe('refused');
});

describe.concurrent.each(['scheduled', 'requested', 'self-requested'])('a %s run', (kind) => {
  it.for(HOOKS)('is resumed by the next replica if %s closes its pool', async (hook, { expect }) => {
    const [name, pool] = [randomUUID(), new AbortController()];
    let answer: sdk.JobRun | undefined;
    const checkpoints: unknown[] = [];
    await using next = await sdk.connect({ endpoints: cluster.endpoints });
    const closePool = async (): Promise<void> => {
      pool.abort();
      // No replica is there to resume it, and the hook must not wait for one.
      if (own) answer = await Promise.race([own, sleep(10_000, undefined, { ref: false })]);
      await expect.poll(async () => (await next.job(name).status())?.lastRun?.outcome).not.toBe('running');
    };
    // By default the later hooks wait for this run until the timeout, which also ends the client's own request.
    const { app, client } = await withHook(
      hook,
      closePool,
      kind === 'self-requested' ? { waitForClientWork: false } : {},
    );
    const bill = async ({ save, checkpoint }: sdk.CronContext) => {
      await save(59);
      checkpoints.push(checkpoint);
      if (checkpoint === undefined) await sleep(60_000, null, pool);
    };
    // With a claim from long ago, the job catches up at once.
    if (kind === 'scheduled') await next.kv.put(`cron/${name}`, '2020-01-01T00:00:00.000Z');
    await client.cron(name, '@yearly', bill, CATCH_UP);
    const own = kind === 'self-requested' ? client.job(name).run() : undefined;
    const requested = kind === 'requested' ? next.job(name).run() : undefined;
    await expect.poll(() => checkpoints).toHaveLength(1);
    await app.close();
    expect([checkpoints.length, answer?.outcome]).toEqual([1, own && 'interrupted']);
    await next.cron(name, '@yearly', bill, CATCH_UP);
    await expect.poll(() => checkpoints).toEqual([undefined, 59]);
    await requested;
  });
});
