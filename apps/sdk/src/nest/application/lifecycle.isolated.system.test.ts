import { once } from 'node:events';
import { Global, Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.js';
import { Latchkey } from '../../index.js';
import {
  ApplyConfig,
  CronOnce,
  LatchkeyModule,
  LeaderOnly,
  Locked,
  OnConfigChange,
  type CronContext,
  type LeaderContext,
} from '../index.js';
import { cluster, Gate, logged, startReplica, useReplicas } from '../test-support/replicas.js';
import { LatchkeyExplorer } from './latchkey.explorer.js';

useReplicas();

const useFakeTime = () => vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });

async function passSeconds(count: number) {
  for (let step = 0; step < count * 4; step += 1) {
    await vi.advanceTimersByTimeAsync(250);
    await cluster.advanceTime(250);
  }
}

describe("a provider's life", () => {
  it.each(['local', 'global'])('encloses all work that the module starts in a %s module', async (scope) => {
    useFakeTime();
    const events: string[] = [];
    const [bootstrap, destroy] = [new Gate(), new Gate()];
    class Worker {
      async onApplicationBootstrap() {
        await bootstrap.pass();
        events.push('up');
      }
      async onModuleDestroy() {
        events.push('down');
        await destroy.pass();
      }
      @LeaderOnly('loop') async loop({ signal }: LeaderContext) {
        events.push('leader');
        await once(signal, 'abort');
        await new Promise((resolve) => setTimeout(resolve, 500));
        events.push('leader');
      }
      @CronOnce('* * * * * *', { name: 'tick' }) tick() {
        events.push('cron');
      }
      @OnConfigChange('shop') changed() {
        events.push('change');
      }
    }
    @Module({ providers: [Worker] })
    class Feature {}
    if (scope === 'global') Global()(Feature);
    const admin = await cluster.connect();

    const starting = startReplica({ imports: [Feature] });
    while (bootstrap.arrivals === 0) await cluster.advanceTime(10);
    await admin.config('shop').set('a', 1);
    await passSeconds(2);
    bootstrap.open();
    const app = await starting;
    await passSeconds(2);
    const claimed = await admin.kv.get('cron/Worker.tick');
    const closing = app.close();
    await passSeconds(1);
    await admin.config('shop').set('a', 2);
    await passSeconds(2);
    destroy.open();
    await closing;

    expect([events[0], events.at(-1)]).toEqual(['up', 'down']);
    expect(new Set(events.slice(1, -1))).toEqual(new Set(['leader', 'cron', 'change']));
    expect((await admin.kv.get('cron/Worker.tick'))?.text()).toBe(claimed?.text());
  });

  it('lets onModuleDestroy await the leader loop', async () => {
    class Relay {
      loop: Promise<unknown> | null = null;
      @LeaderOnly('relay') run({ signal }: LeaderContext) {
        return (this.loop = once(signal, 'abort'));
      }
      onModuleDestroy() {
        return this.loop;
      }
    }
    const app = await startReplica({ providers: [Relay] });
    await eventually(() => expect(app.get(Relay).loop).not.toBeNull());
    await app.close();
    expect([logged, await (await cluster.connect()).election('relay').leader()]).toEqual([[], null]);
  });

  it('reaches onModuleDestroy although a run waits for it, and aborts a run that it waits for', async () => {
    class Jobs {
      readonly cancelled = new Gate();
      endless: Promise<unknown> | null = null;
      @CronOnce('* * * * * *', { name: 'cancellable' }) async cancellable() {
        await this.cancelled.pass();
      }
      @CronOnce('* * * * * *', { name: 'untilLost' }) async untilLost({ signal }: CronContext) {
        await (this.endless = once(signal, 'abort'));
      }
      onModuleDestroy() {
        this.cancelled.open();
        return this.endless;
      }
    }
    const app = await startReplica({ providers: [Jobs] }, { shutdownTimeoutMs: 1_000 });
    const jobs = app.get(Jobs);
    await eventually(() => expect([jobs.cancelled.arrivals, jobs.endless !== null]).toEqual([1, true]));
    await app.close();
    expect(logged.join()).toMatch(/shutdownTimeoutMs has passed; aborting .*untilLost/);
  });
});

it('gives every fire time of a leader-only job to the leader', async () => {
  useFakeTime();
  const fireTimes: number[] = [];
  class Reports {
    @CronOnce('* * * * * *', { name: 'send' }) @LeaderOnly('reports', { autoStart: false }) async send({
      fireTime,
    }: CronContext) {
      fireTimes.push(fireTime.getTime() / 1_000);
    }
  }
  // The first replica is ahead in the job's queue, but not the leader.
  const leadership = await (await cluster.connect()).election('reports').campaign(null);
  const first = await startReplica({ providers: [Reports] });
  await startReplica({ providers: [Reports] });
  await cluster.advanceTime(100);
  await cluster.expireSession(first.get(Latchkey));
  await cluster.advanceTime(1_000);
  await leadership.resign();
  await cluster.advanceTime(100);
  await passSeconds(4);
  expect(fireTimes.length).toBeGreaterThanOrEqual(3);
  expect(fireTimes).toEqual(fireTimes.map((_, index) => (fireTimes[0] ?? 0) + index));
});

it('logs a shutdown that outlasts its time limit in a hook', async () => {
  const destroy = new Gate();
  const providers = [{ provide: 'slow', useValue: { onModuleDestroy: destroy.pass } }];
  const closing = (await startReplica({ providers }, { shutdownTimeoutMs: 10 })).close();
  await eventually(() => expect(logged).toEqual([expect.stringContaining('a shutdown hook is slow or has thrown')]));
  destroy.open();
  await closing;
});

it('starts a method once although a microservice calls every hook twice', async () => {
  const calls = vi.fn();
  class Cache {
    @OnConfigChange('shop') changed() {
      calls();
    }
  }
  const explorer = (await startReplica({ providers: [Cache] })).get(LatchkeyExplorer);
  await explorer.prepare();
  await explorer.start();
  await (await cluster.connect()).config('shop').set('a', 1);
  await eventually(() => expect(calls).toHaveBeenCalled());
  await cluster.advanceTime(1_000);
  expect(calls).toHaveBeenCalledOnce();
});

it('runs the Observable that a change handler returns, and logs its error', async () => {
  class Cache {
    @OnConfigChange('shop') changed() {
      return throwError(() => new Error('no room'));
    }
  }
  await startReplica({ providers: [Cache] });
  await (await cluster.connect()).config('shop').set('a', 1);
  await eventually(() => expect(logged).toEqual([expect.stringMatching(/Cache.changed failed.*no room/s)]));
});

describe('a bootstrap hook that waits for leader work', () => {
  const migrations = (startEarly: boolean) => {
    class Migrations {
      readonly events: string[] = [];
      readonly done = new Gate();
      async onModuleInit() {
        await cluster.advanceTime(100);
        this.events.push('init');
      }
      @LeaderOnly('db', { startEarly }) async migrate() {
        this.events.push('migrate');
        this.done.open();
      }
      @LeaderOnly('db') async serve() {
        this.events.push('serve');
      }
      async onApplicationBootstrap() {
        await this.done.pass();
        this.events.push('up');
      }
    }
    return Migrations;
  };

  it('gets it with startEarly, and the other methods of the election still wait', async () => {
    const Migrations = migrations(true);
    const { events } = (await startReplica({ providers: [Migrations] })).get(Migrations);
    expect([events, logged]).toEqual([['init', 'migrate', 'up', 'serve'], []]);
  });

  it('is logged without it, as is an application that is never initialised', async () => {
    useFakeTime();
    const Migrations = migrations(false);
    const imports = [LatchkeyModule.forRoot(cluster.connectOptions)];
    const module = await Test.createTestingModule({ imports, providers: [Migrations] }).compile();
    await passSeconds(6);
    expect(logged.splice(0)).toEqual([expect.stringMatching(/Migrations.migrate.*call init\(\) or listen\(\)/)]);
    const starting = module.init();
    await passSeconds(7);
    expect(logged).toEqual([expect.stringMatching(/Migrations.migrate.*onApplicationBootstrap.*startEarly/)]);
    module.get(Migrations).done.open();
    await (await starting).close();
  });

  it.each([
    [true, 'this replica is not the leader'],
    [false, 'runJobs is false'],
  ])('is logged where the work does not run (runJobs: %s)', async (runJobs, cause) => {
    useFakeTime();
    await (await cluster.connect()).election('db').campaign('another replica');
    const Migrations = migrations(true);
    const imports = [LatchkeyModule.forRoot({ ...cluster.connectOptions, runJobs })];
    const module = await Test.createTestingModule({ imports, providers: [Migrations] }).compile();
    const starting = module.init();
    await passSeconds(7);
    expect(logged.at(-1)).toMatch(new RegExp(`Migrations.migrate.* does not run here, because ${cause}`));
    module.get(Migrations).done.open();
    await (await starting).close();
  });

  it('is logged if the start has failed and the replica still leads', async () => {
    useFakeTime();
    const Migrations = migrations(true);
    const broken = { provide: 'broken', useValue: { onApplicationBootstrap: () => Promise.reject(new Error('no')) } };
    await expect(startReplica({ providers: [Migrations, broken] })).rejects.toThrow('no');
    await passSeconds(6);
    expect(logged.at(-1)).toContain('Migrations.migrate leads, although the start has not finished');
  });

  it.each([
    [true, ['seeded', undefined], []],
    [false, [undefined, undefined], [1, 2].map(() => expect.stringMatching(/Seeds.seed was skipped.*startEarly/))],
  ])('can call it on the one replica that leads (startEarly: %s)', async (startEarly, results, warnings) => {
    class Seeds {
      result: unknown;
      @LeaderOnly('db', { autoStart: false, startEarly }) async seed() {
        return 'seeded';
      }
      async onApplicationBootstrap() {
        this.result = await this.seed();
      }
    }
    const replicas = [await startReplica({ providers: [Seeds] }), await startReplica({ providers: [Seeds] })];
    expect([replicas.map((replica) => replica.get(Seeds).result), logged]).toEqual([results, warnings]);
  });
});

describe('runJobs: false', () => {
  class Service {
    readonly events: string[] = [];
    @LeaderOnly('relay', { startEarly: true }) async relay() {
      this.events.push('leader');
    }
    @CronOnce('* * * * * *', { name: 'tick' }) tick() {
      this.events.push('cron');
    }
    @ApplyConfig('shop') apply({ max = 0 }) {
      this.events.push(`max ${max}`);
    }
    @Locked('seed') async seed() {
      this.events.push('locked');
    }
  }

  it.each(['only', 'second'])('in the %s forRoot leaves locks and settings, and nothing else', async (which) => {
    useFakeTime();
    const second = which === 'second' ? [LatchkeyModule.forRoot({ ...cluster.connectOptions, runJobs: false })] : [];
    const imports = [...second, LatchkeyModule.forFeature([{ namespace: 'shop' }])];
    const script = await startReplica({ imports, providers: [Service] }, { runJobs: which === 'second' });
    const [service, admin] = [script.get(Service), await cluster.connect()];
    await script.get(Latchkey).config('shop').live('');
    await Promise.all([service.seed(), service.relay()]);
    await admin.config('shop').set('max', 5);
    await passSeconds(2);
    expect(service.events).toEqual(['max 0', 'locked', 'max 5']);
    expect((await admin.config('shop').status()).instances).toEqual([]);
    expect([await admin.election('relay').leader(), await admin.kv.get('cron/Service.tick')]).toEqual([null, null]);
    expect(logged).toEqual(['Service.relay was skipped, because runJobs is false']);
  });

  it('is refused as text', async () => {
    await expect(startReplica({}, { runJobs: 'false' as never })).rejects.toThrow('runJobs must be true or false');
  });
});
