import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService, registerAs } from '@nestjs/config';
import { Test } from '@nestjs/testing';
import { createTestCluster } from '@latchkey/testing';
import { describe, expect, it } from 'vitest';
import { Latchkey, LockHeldError } from '../../index.js';
import {
  CronOnce,
  currentLock,
  LATCHKEY_OPTIONS,
  latchkeyConfigLoader,
  LatchkeyModule,
  LatchkeyTestingModule,
  LeaderOnly,
  LiveConfig,
  Locked,
} from '../index.js';
import { cluster, useReplicas } from '../test-support/replicas.js';

useReplicas();

class Orders {
  @Locked('orders/:0', { waitMs: 50 }) async charge(id: number) {
    return [id, currentLock().fencingToken];
  }
}

const deepMock = (): object =>
  new Proxy({}, { get: (_target, key) => (key === 'then' || typeof key === 'symbol' ? undefined : deepMock) });

describe('LatchkeyTestingModule', () => {
  it.each([false, true])('runs locked methods under real locks, without init (useMocker: %s)', async (isMocked) => {
    const builder = Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Orders] });
    const module = await (isMocked ? builder.useMocker(deepMock) : builder).compile();
    expect(await module.get(Orders).charge(1)).toEqual([1, expect.any(Number)]);
    await module.get(Latchkey).lock('orders/1').acquire();
    await expect(module.get(Orders).charge(1)).rejects.toThrow(LockHeldError);
    await module.close();
  });

  it('runs a leader-only method that the test calls, before and right after init', async () => {
    class Outbox {
      @LeaderOnly('outbox', { autoStart: false }) async poll() {
        return currentLock().fencingToken;
      }
    }
    const module = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Outbox] }).compile();
    const before = await module.get(Outbox).poll();
    await module.init();
    expect(await module.get(Outbox).poll()).toBeGreaterThan(before);
    await module.close();
  });

  it('runs a job on request right after init', async () => {
    class Reports {
      count = 0;
      @CronOnce('0 0 29 2 *', { name: 'report' }) write() {
        this.count += 1;
      }
    }
    const module = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Reports] }).compile();
    await module.init();
    expect(await module.get(Latchkey).job('report').run()).toMatchObject({ outcome: 'succeeded' });
    expect(module.get(Reports).count).toBe(1);
    await module.close();
  });

  it('is named by the error of a test that lacks it or mocks its parts', async () => {
    const builder = () => Test.createTestingModule({ providers: [Orders] });
    await expect(builder().compile()).rejects.toThrow('LatchkeyTestingModule');
    await expect((await builder().useMocker(deepMock).compile()).get(Orders).charge(1)).rejects.toThrow(
      'LatchkeyTestingModule',
    );
    const mocked = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Orders] })
      .overrideProvider(Latchkey)
      .useValue(deepMock())
      .compile();
    await expect(mocked.get(Orders).charge(1)).rejects.toThrow('Orders.charge did not run');
  });
});

describe('a test of a whole application', () => {
  /** `cluster` plays production. */
  async function production() {
    await (await cluster.connect()).config('shop').set('max', 'production');
    const load = latchkeyConfigLoader(cluster.connectOptions, { namespace: 'shop' });
    class Shop {
      constructor(@LiveConfig('shop') readonly settings: LiveConfig<{ max: string }>) {}
    }
    @Module({
      imports: [
        ConfigModule.forRoot({
          isGlobal: true,
          ignoreEnvFile: true,
          load: [load, registerAs('wrapped', async () => load())],
        }),
        LatchkeyModule.forRootAsync({ inject: [ConfigService], useFactory: () => cluster.connectOptions }),
        LatchkeyModule.forFeature([{ namespace: 'shop' }]),
      ],
      providers: [Shop],
    })
    class AppModule {}
    const read = async (builder: ReturnType<typeof Test.createTestingModule>) => {
      const app = await builder.compile();
      const config = app.get(ConfigService);
      const values = [config.get('max'), config.get('wrapped.max'), app.get(Shop).settings.value.max];
      await app.close();
      return values;
    };
    return { AppModule, read };
  }

  it('reads only the settings of LatchkeyTestingModule', async () => {
    const { AppModule, read } = await production();
    const testing = LatchkeyTestingModule.forRoot({ settings: { shop: { max: 'test' } } });
    expect(await read(Test.createTestingModule({ imports: [AppModule, testing] }))).toEqual(Array(3).fill('test'));
    expect(await read(Test.createTestingModule({ imports: [AppModule] }))).toEqual(Array(3).fill('production'));
  });

  it('does not read the settings of an earlier test that was left open', async () => {
    await production();
    const imports = [LatchkeyTestingModule.forRoot({ settings: { shop: { max: 'earlier' } } })];
    const earlier = await Test.createTestingModule({ imports }).compile();
    const load = [latchkeyConfigLoader(cluster.connectOptions, { namespace: 'shop' })];
    const module = await Test.createTestingModule({
      imports: [ConfigModule.forRoot({ ignoreEnvFile: true, load })],
    }).compile();
    expect(module.get(ConfigService).get('max')).toBe('production');
    await earlier.close();
  });

  it('reads only the cluster that overrides LATCHKEY_OPTIONS', async () => {
    const { AppModule, read } = await production();
    await using other = await createTestCluster({ nodes: 1 });
    await (await other.connect()).config('shop').set('max', 'test');
    const override = () => Test.createTestingModule({ imports: [AppModule] }).overrideProvider(LATCHKEY_OPTIONS);
    expect(await read(override().useValue(other.connectOptions))).toEqual(Array(3).fill('test'));
    expect(await read(override().useFactory({ factory: async () => other.connectOptions }))).toEqual(
      Array(3).fill('test'),
    );
  });
});
