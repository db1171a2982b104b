import { Inject, Module, type Provider } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { describe, expect, it, vi } from 'vitest';
import { currentLock, LatchkeyModule, Locked } from '../index.js';
import { cluster, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

class Seeds {
  @Locked('seeds') async plant(): Promise<number> {
    return currentLock().fencingToken;
  }
}

/** A new class each time, because an application wraps the overrides of a class for good. */
const withOverride = (): Seeds =>
  new (class extends Seeds {
    override async plant(): Promise<number> {
      return currentLock().fencingToken;
    }
  })();

class Garden {
  readonly planted: Promise<unknown>;
  constructor(@Inject(Seeds) seeds: Seeds) {
    this.planted = seeds.plant().catch(String);
  }
}

const callers: Provider[] = [
  Garden,
  { provide: 'planted', useFactory: (seeds: Seeds) => seeds.plant().catch(String), inject: [Seeds] },
];

describe.each<[string, () => Provider]>([
  ['an override from a factory', () => ({ provide: Seeds, useFactory: withOverride })],
  ['an override from an async factory', () => ({ provide: Seeds, useFactory: async () => withOverride() })],
  ['an override in a value', () => ({ provide: Seeds, useValue: withOverride() })],
  ['a method from a factory', () => ({ provide: Seeds, useFactory: () => new Seeds() })],
])('%s that a constructor or another factory calls', (_kind, seeds) => {
  const TOKENS = [expect.any(Number), expect.any(Number)];

  it('waits for the client, and holds its lock', async () => {
    const app = await startReplica({ providers: [seeds(), ...callers] });
    expect([await app.get(Garden).planted, app.get('planted')]).toEqual(TOKENS);
  });

  it('holds its lock in a module that is loaded lazily', async () => {
    @Module({ providers: [seeds(), ...callers] })
    class LazyModule {}
    const module = await (await startReplica({})).get(LazyModuleLoader).load(() => LazyModule);
    expect([await module.get(Garden).planted, module.get('planted')]).toEqual(TOKENS);
  });
});

it("fails the start if the client's options wait for a locked call", async () => {
  @Module({ providers: [{ provide: Seeds, useFactory: withOverride }], exports: [Seeds] })
  class SeedsModule {}
  const useFactory = async (seeds: Seeds) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const planted = seeds.plant();
    vi.advanceTimersByTime(30_000);
    await planted;
    return cluster.connectOptions;
  };
  const imports = [LatchkeyModule.forRootAsync({ imports: [SeedsModule], inject: [Seeds], useFactory })];
  await expect(Test.createTestingModule({ imports }).compile()).rejects.toThrow(
    'plant did not run, because Latchkey has not connected within 30 s',
  );
});

it('leaves an override unlocked in an application without the module, where it is a test double', async () => {
  class Fake extends Seeds {
    override plant = async (): Promise<number> => 0;
  }
  const app = await Test.createTestingModule({ providers: [{ provide: Seeds, useValue: new Fake() }] }).compile();
  expect(await app.get(Seeds).plant()).toBe(0);
});
