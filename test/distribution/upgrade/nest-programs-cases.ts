import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import * as common from '@nestjs/common';
import * as core from '@nestjs/core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as sdk from '@latchkey/sdk';
import * as nest from '../../../apps/sdk/src/nest/index.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, type Release } from './released-build.js';

export const CURRENT = { version: 'this build', ...common, ...core, ...sdk, ...nest };

export async function nestBuildOf(release: Release): Promise<typeof CURRENT> {
  const released = (path: string) => import(pathToFileURL(join(release.root, path)).href);
  return {
    ...(await released('node_modules/@nestjs/common/index.js')),
    ...(await released('node_modules/@nestjs/core/index.js')),
    ...(await importReleasedSdk(release)),
    ...(await released('dist/sdk/apps/sdk/src/nest/index.js')),
    version: release.version,
  };
}

export function testPrograms(for02: typeof CURRENT, for06: typeof CURRENT): void {
  let cluster: ServerCluster;
  beforeAll(async () => {
    cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  describe.each([for02])('a Nest application written for 0.2.0, on $version', (build) => {
    const { CronOnce, LatchkeyModule, LeaderOnly, Module, OnConfigChange, WithLock } = build;
    const root = (options: object = {}) => LatchkeyModule.forRoot({ endpoints: cluster.endpoints, ...options });

    function moduleOf(metadata: common.ModuleMetadata) {
      @Module(metadata)
      class Feature {}
      return Feature;
    }

    async function start(metadata: common.ModuleMetadata) {
      const options = { logger: false, abortOnError: false } as const;
      const app = await build.NestFactory.createApplicationContext(moduleOf(metadata), options);
      onTestFinished(() => app.close());
      return app;
    }

    function reports(options: nest.CronOnceOptions = { name: randomUUID() }) {
      const fireTimes: number[] = [];
      class Reports {
        @CronOnce('* * * * * *', options) send({ fireTime }: nest.CronContext) {
          fireTimes.push(fireTime.getTime());
        }
        @OnConfigChange('shop') changed() {}
      }
      const runsOnce = async () => {
        await expect.poll(() => fireTimes.length).toBeGreaterThan(1);
        expect(fireTimes).toEqual([...new Set(fireTimes)]);
      };
      return { Reports, runsOnce };
    }

    it('runs a job once whose class is in two modules, and again under useClass', async () => {
      const { Reports, runsOnce } = reports();
      const imports = [root(), moduleOf({ providers: [Reports] }), moduleOf({ providers: [Reports] })];
      await start({ imports, providers: [{ provide: 'again', useClass: Reports }] });
      await runsOnce();
    });

    it('runs an unnamed job of a mixin, and one whose name is empty', async () => {
      const [unnamed, empty] = [reports({}), reports({ name: '' })];
      await start({ imports: [root()], providers: [build.mixin(unnamed.Reports), empty.Reports] });
      await Promise.all([unnamed.runsOnce(), empty.runsOnce()]);
    });

    it('imports forRoot twice, with other names, time limits and addresses', async () => {
      const { Reports, runsOnce } = reports();
      const endpoints = cluster.endpoints.map((endpoint) => endpoint.replace('127.0.0.1', 'localhost'));
      const second = moduleOf({ imports: [root({ clientName: 'jobs', requestTimeoutMs: 20_000, endpoints })] });
      await start({ imports: [root({ clientName: 'api' }), second], providers: [Reports] });
      await runsOnce();
    });

    it('starts without forRoot, to use a class without its jobs', async () => {
      const { Reports } = reports();
      expect((await start({ providers: [Reports] })).get(Reports)).toBeInstanceOf(Reports);
    });

    it('loads a module lazily that has a job, and calls its leader-only method', async () => {
      const election = randomUUID();
      class Leader {
        @LeaderOnly(election) async lead() {}
      }
      class Lazy extends reports().Reports {
        @LeaderOnly(election, { autoStart: false }) async flush() {
          return 'flushed';
        }
      }
      const app = await start({ imports: [root()], providers: [Leader] });
      const lazy = await app.get(build.LazyModuleLoader).load(() => moduleOf({ providers: [Lazy] }));
      await expect.poll(() => lazy.get(Lazy).flush()).toBe('flushed');
    });

    it.each([{}, { waitMs: null }, { waitMs: '5000' }, { waitMs: -1 }])(
      'locks with the options %j',
      async (options: object) => {
        class Orders {
          @WithLock('orders/:1.id', options) async charge(_user: object, { id }: { id: string }) {
            return (await client.locks(`orders/${id}`)).map(({ name }) => name);
          }
        }
        const app = await start({ imports: [root()], providers: [Orders] });
        const client = app.get(build.Latchkey);
        expect(await app.get(Orders).charge({ id: 'user' }, { id: '7' })).toEqual(['orders/7']);
      },
    );
  });

  const HOOKS = ['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'];
  const EACH_SECOND = '* * * * * *';
  const QUIET = { logger: { warn() {}, error() {} } };
  const ONE_PARTITION = { ...QUIET, count: 1, settleMs: 0 };
  const CATCH_UP = { ...QUIET, catchUp: true };

  async function withHook(build: typeof CURRENT, hook: string, work: () => unknown) {
    const imports = [build.LatchkeyModule.forRoot({ endpoints: cluster.endpoints })];
    @build.Module({ imports, providers: [{ provide: 'hooks', useValue: { [hook]: work } }] })
    class App {}
    const app = await build.NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
    return { app, client: app.get(build.Latchkey) };
  }

  describe.concurrent.each([for06])('a provider written for 0.6.0, on $version', (build) => {
    it.for(HOOKS)('lets its run finish, awaits the next, and uses its partition in %s', async (hook, { expect }) => {
      let [isInHook, started, finished, owned] = [false, 0, 0, ''];
      const { app, client } = await withHook(build, hook, async () => {
        isInHook = true;
        await expect.poll(() => finished).toBeGreaterThan(1);
        owned = group.owned.join();
      });
      const group = await client.partitions(randomUUID(), ONE_PARTITION).join(() => undefined);
      const bill = async ({ save, signal }: sdk.CronContext) => {
        await save((started += 1));
        await expect.poll(() => isInHook).toBe(true);
        await save('last');
        if (!signal.aborted && started === finished + 1) finished += 1;
      };
      await client.cron(randomUUID(), EACH_SECOND, bill, CATCH_UP);
      await expect.poll(() => [started, group.owned]).toEqual([1, ['0']]);
      await app.close();
      expect([finished > 1, owned]).toEqual([true, '0']);
    });

    it('repeats a batch that catches the error of each item, beside a slow partition', async ({ expect }) => {
      const [name, done] = [randomUUID(), new Set<number>()];
      let isOpen = true;
      const { app, client } = await withHook(build, 'onApplicationShutdown', () => (isOpen = false));
      const group = await client.partitions(name, ONE_PARTITION).join(async ({ signal }) => {
        while (!signal.aborted) await sleep(5_000);
      });
      await expect.poll(() => group.owned).toEqual(['0']);
      const batch = async ({ signal }: sdk.CronContext) => {
        for (let item = 0; item < 20; item += 1) {
          await sleep(40, null, { signal });
          if (isOpen) done.add(item);
        }
      };
      await client.kv.put(`cron/${name}`, '2020-01-01T00:00:00.000Z');
      await client.cron(name, '@yearly', batch, CATCH_UP);
      await expect.poll(() => done.size).toBeGreaterThan(0);
      await app.close();
      isOpen = true;
      await using next = await sdk.connect({ endpoints: cluster.endpoints });
      await next.cron(name, '@yearly', batch, CATCH_UP);
      await expect.poll(() => done.size).toBe(20);
    });

    it('saves no checkpoint of a partition past an item that met the closed pool', async ({ expect }) => {
      let [isOpen, checkpoint] = [true, ''];
      const { app, client } = await withHook(build, 'onApplicationShutdown', () => (isOpen = false));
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

    it('gets the error of a run that its hook asks for', async ({ expect }) => {
      let run: sdk.JobRun | undefined;
      const name = randomUUID();
      const { app, client } = await withHook(build, 'onModuleDestroy', async (): Promise<void> => {
        run = await client.job(name).run();
      });
      await client.cron(name, '@yearly', () => Promise.reject(new Error('no bank')), CATCH_UP);
      await app.close();
      expect(run?.outcome).toBe('failed');
    });

    it.for([false, true])('fires a schedule that is too long to store (catchUp: %s)', async (catchUp, { expect }) => {
      const { app, client } = await withHook(build, 'onModuleDestroy', () => undefined);
      let [calls, warnings] = [0, ''];
      const logger = { warn: (line: string) => (warnings += line), error() {} };
      await client.cron(randomUUID(), EACH_SECOND.padEnd(570_000), () => (calls += 1), { catchUp, logger });
      await expect.poll(() => calls).toBeGreaterThan(1);
      await app.close();
      expect(warnings.includes('too long to store')).toBe(build === CURRENT);
    });
  });

  // No release did what follows.
  if (for06 !== CURRENT) return;
  describe.concurrent.each(['scheduled', 'requested', 'self-requested'])(
    'a %s run of such a provider, on this build',
    (kind) => {
      it.for(HOOKS)('is resumed by the next replica if %s closes its pool', async (hook, { expect }) => {
        const [name, pool] = [randomUUID(), new AbortController()];
        let answer: sdk.JobRun | undefined;
        const checkpoints: unknown[] = [];
        await using next = await sdk.connect({ endpoints: cluster.endpoints });
        const { app, client } = await withHook(CURRENT, hook, async (): Promise<void> => {
          pool.abort();
          // No replica is there to resume it, and the hook must not wait for one.
          if (own) answer = await Promise.race([own, sleep(10_000, undefined, { ref: false })]);
          await expect.poll(async () => (await next.job(name).status())?.lastRun?.outcome).not.toBe('running');
        });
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
    },
  );
}
