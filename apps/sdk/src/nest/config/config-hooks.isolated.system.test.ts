import { Controller, Injectable, Module, UseGuards, type ModuleMetadata } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import { Min } from 'class-validator';
import { EMPTY, of, throwError } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Latchkey, type Rollout } from '../../index.js';
import {
  ApplyConfig,
  ConfigHealth,
  getLiveConfigToken,
  latchkeyConfigLoader,
  LatchkeyModule,
  LatchkeyTestingModule,
  LeaderOnly,
  LiveConfig,
  type LiveConfigOptions,
} from '../index.js';
import { cluster, Gate, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

class Limits {
  @Min(1) max: number = 1;
}

@Injectable()
class Pool {
  readonly calls: unknown[] = [];
  isHealthy = true;

  constructor(@LiveConfig('app', 'limits') readonly limits: LiveConfig<Limits>) {}

  canActivate(): boolean {
    return true;
  }

  onModuleInit(): void {
    this.calls.push('init');
  }

  @ApplyConfig('app', 'limits')
  resize({ max }: Limits): void {
    this.calls.push(max);
    if (max > 100) throw new Error('too many');
  }

  @ConfigHealth('app', 'limits')
  async health(): Promise<boolean> {
    return this.isHealthy;
  }
}

const LIMITS: LiveConfigOptions<Limits> = { namespace: 'app', path: 'limits', validate: Limits };

const withPool = (options: Partial<LiveConfigOptions<Limits>> = {}): ModuleMetadata => ({
  imports: [LatchkeyModule.forFeature([{ ...LIMITS, ...options }])],
  providers: [Pool],
});

const roll = (client: Latchkey, value: number, bakeMs: number = 0): Promise<Rollout> =>
  client.config('app').rollout([{ key: 'limits/max', value }], { stages: [1], bakeMs });

async function unitTest({ imports = [], providers = [] }: ModuleMetadata): Promise<TestingModule> {
  const module = await Test.createTestingModule({ imports: [LatchkeyTestingModule, ...imports], providers }).compile();
  onTestFinished(() => module.close());
  return module.init();
}

describe('hooks in Nest', () => {
  it('are options and methods, and decide a roll-out under LatchkeyTestingModule', async () => {
    const [apply, health] = [vi.fn<(value: Limits) => void>(), vi.fn<() => boolean>(() => true)];
    const module = await unitTest(withPool({ apply, health }));
    const [client, pool] = [module.get(Latchkey), module.get(Pool)];
    const outcome = async (max: number): Promise<string> =>
      (await roll(client, max)).done().then(({ phase }) => phase, String);
    expect(await outcome(2)).toBe('promoted');
    expect(await outcome(0)).toContain('max must not be less than 1');
    expect(await outcome(101)).toContain('apply failed: too many');
    pool.isHealthy = false;
    expect(await outcome(3)).toContain('is unhealthy');
    pool.isHealthy = true;
    health.mockReturnValue(false);
    expect(await outcome(4)).toContain('is unhealthy');
    await expect.poll(() => pool.calls).toEqual(['init', 1, 2, 101, 2, 3, 2, 4, 2]);
    expect(apply.mock.calls.map(([{ max }]) => max)).toEqual(pool.calls.slice(1));
  });

  it('belong to the object that the provider has injected, if several modules register the settings', async () => {
    class OtherLimits {
      @Min(1) max: number = 7;
    }
    @Module(withPool())
    class PoolModule {}
    const module = await unitTest({
      imports: [LatchkeyModule.forFeature([{ ...LIMITS, validate: OtherLimits }]), PoolModule],
    });
    expect(module.get(Pool).calls).toEqual(['init', 1]);
  });

  it('fail the start if they refuse the present value or would never run', async () => {
    class Lonely {
      @ApplyConfig('other') apply(): void {}
    }
    const start = async (metadata: ModuleMetadata): Promise<unknown> => {
      const imports = [LatchkeyModule.forRoot(cluster.connectOptions), ...(metadata.imports ?? [])];
      return (await Test.createTestingModule({ ...metadata, imports }).compile()).init();
    };
    await expect(start({ providers: [Lonely] })).rejects.toThrow(
      /@ApplyConfig on Lonely.apply would never run: import.*"other"/,
    );
    await expect(start(withPool({ report: false }))).rejects.toThrow('@ConfigHealth on Pool.health would never run');
    expect(() => withPool({ health: 'yes' as never })).toThrow('health must be a function');
    await (await cluster.connect()).config('app').set('limits/max', 101, { force: true });
    await expect(start(withPool())).rejects.toThrow('too many');
  });

  it('are not called for an object that a test has replaced, or by the loader', async () => {
    const { imports = [] } = withPool();
    const module = await Test.createTestingModule({ imports: [LatchkeyTestingModule, ...imports], providers: [Pool] })
      .overrideProvider(getLiveConfigToken('app', 'limits'))
      .useValue({ value: { max: 5 } })
      .compile();
    expect((await module.init()).get(Pool).calls).toEqual(['init']);
    await module.close();
    const hook = vi.fn<() => void>();
    expect(await latchkeyConfigLoader(cluster.connectOptions, { ...LIMITS, apply: hook, health: hook })()).toEqual({
      max: 1,
    });
    expect(hook).not.toHaveBeenCalled();
  });

  it('let a starting replica veto a value, but vouch for none until they have run', async () => {
    const building = new Gate();
    const { imports = [] } = withPool();
    const slow = { provide: 'slow', inject: [getLiveConfigToken('app', 'limits')], useFactory: building.pass };
    const client = await cluster.connect();
    const config = client.config('app');
    const states = async () => (await config.status()).instances.map(({ state }) => state);
    const starting = startReplica({ imports, providers: [Pool, slow] });
    await building.reachedBy(1);
    await expect((await roll(client, 0)).done()).rejects.toThrow('max must not be less than 1');
    await (await config.rollout([{ key: 'limits/max', value: 2 }], { stages: [] })).done();
    await cluster.advanceTime(1_000);
    expect(await states()).toEqual(['behind']);
    const rollout = await roll(client, 3);
    await cluster.advanceTime(2_000);
    expect((await rollout.status()).phase).toBe('bake');
    building.open();
    const replica = await starting;
    expect([(await rollout.done()).phase, replica.get(Pool).calls]).toEqual(['promoted', ['init', 3]]);
    await startReplica(withPool());
    expect(await states()).toEqual(['current', 'current']);
  });

  it('take the replica out of roll-outs when its providers go down', async () => {
    const draining = new Gate();
    const { imports = [] } = withPool();
    const providers = [Pool, { provide: 'slow', useValue: { onModuleDestroy: draining.pass } }];
    const [replica, client] = [await startReplica({ imports, providers }), await cluster.connect()];
    const rollout = await roll(client, 3, 60_000);
    await cluster.advanceTime(2_000);
    const closing = replica.close();
    await draining.reachedBy(1);
    await cluster.advanceTime(11_000);
    await expect(rollout.done()).rejects.toMatchObject({ details: { cause: 'instancesLeft' } });
    expect([(await client.config('app').status()).instances, replica.get(Pool).calls]).toEqual([[], ['init', 1, 3]]);
    draining.open();
    await closing;
  });

  it('are waited for if they return an Observable, and must give a boolean', async () => {
    const results: { apply?: unknown; health?: unknown } = {};
    class Checks {
      @ApplyConfig('app', 'limits') apply({ max }: Limits) {
        return max === 1 ? undefined : results.apply;
      }
      @ConfigHealth('app', 'limits') first() {
        return results.health;
      }
      @ConfigHealth('app', 'limits') second() {
        return of(true);
      }
    }
    const module = await unitTest({ imports: [LatchkeyModule.forFeature([LIMITS])], providers: [Checks] });
    const outcome = async (next: typeof results): Promise<string> => {
      Object.assign(results, { apply: undefined, health: undefined }, next);
      return (await roll(module.get(Latchkey), 2)).done().then(({ phase }) => phase, String);
    };
    expect(await outcome({ apply: throwError(() => new Error('full')) })).toContain('apply failed: full');
    expect(await outcome({ health: of(false) })).toContain('health returned false');
    expect(await outcome({ health: EMPTY })).toContain('completed without a value');
    expect(await outcome({ health: { db: { status: 'up' } } })).toContain(
      'health returned a value of type object; return true or false',
    );
    expect(await outcome({ apply: EMPTY, health: of(true) })).toBe('promoted');
  });

  it('are logged if a guard has another instance than the provider', async () => {
    @Controller()
    @UseGuards(Pool)
    class Routes {}
    await startReplica({ ...withPool(), controllers: [Routes] });
    expect(logged).toEqual(
      ['resize', 'health'].map((key) => expect.stringContaining(`${key} runs on the provider, but not`)),
    );
  });

  it('are logged if only the leader would run them', async () => {
    class Checks {
      @ConfigHealth('app', 'limits') @LeaderOnly('a', { autoStart: false }) async check() {}
    }
    await unitTest({ imports: [LatchkeyModule.forFeature([LIMITS])], providers: [Checks] });
    expect(logged).toEqual([expect.stringContaining('Checks.check is also @LeaderOnly')]);
  });
});
