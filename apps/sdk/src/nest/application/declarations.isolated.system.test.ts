import { Controller, mixin, Module, Scope, UseGuards, type Type } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { createTestCluster } from '@latchkey/testing';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.js';
import { Latchkey, PermissionDeniedError } from '../../index.js';
import {
  ConfigHealth,
  CronOnce,
  LatchkeyModule,
  LeaderOnly,
  Locked,
  OnConfigChange,
  type CronOnceOptions,
} from '../index.js';
import { cluster, logged, startReplica, useAuthentication, useReplicas } from '../test-support/replicas.js';

useReplicas();

const cleanupService = (options: CronOnceOptions = { name: 'cleanup' }) => {
  class CleanupService {
    @CronOnce('@daily', options) run() {
      return 'cleaned';
    }
  }
  return CleanupService;
};

class Worker {
  terms = 0;
  changes = 0;
  @LeaderOnly('relay') async relay() {
    this.terms += 1;
  }
  @CronOnce('@daily', { name: 'report' }) report() {}
  @OnConfigChange('shop') changed() {
    this.changes += 1;
  }
}

describe('the name of a job', () => {
  const startWith = (first: Type, second: Type) => {
    @Module({ providers: [first] })
    class Users {}
    @Module({ providers: [second] })
    class Files {}
    return startReplica({ imports: [Users, Files] });
  };

  it('fails the start if two classes share it', async () => {
    await expect(startWith(cleanupService(), cleanupService())).rejects.toThrow(
      'the same name "cleanup" (in Users and Files)',
    );
  });

  it('is logged if one class is provided twice', async () => {
    const Service = cleanupService();
    await startWith(Service, Service);
    expect(logged).toEqual([expect.stringContaining('runs on the instance in Users, and not on the one in Files')]);
  });

  it('is required, and the error gives each former name', async () => {
    class Invoices extends cleanupService({ disabled: true }) {}
    await expect(startWith(cleanupService({}), Invoices)).rejects.toThrow(
      /needs the option "name".*name: 'CleanupService.run' }.* in Users.*name: 'Invoices.run' }/,
    );
    await expect(startWith(mixin(cleanupService({})), mixin(cleanupService({})))).rejects.toThrow(
      /'CleanupService.run#1'.*'CleanupService.run#2'/,
    );
  });
});

describe('a declaration that cannot work', () => {
  it('fails the start in a request-scoped class or factory', async () => {
    const Service = cleanupService();
    const scoped = { provide: Service, scope: Scope.REQUEST };
    const message = 'CleanupService.run needs a singleton';
    await expect(startReplica({ providers: [{ ...scoped, useClass: Service }] })).rejects.toThrow(message);
    await expect(startReplica({ providers: [{ ...scoped, useFactory: () => new Service() }] })).rejects.toThrow(
      message,
    );
  });

  it('is logged: a leader method of a class that is provided twice', async () => {
    class Relay {
      @LeaderOnly('relay') async run() {}
    }
    await startReplica({ providers: [Relay, { provide: 'again', useClass: Relay }] });
    expect(logged).toEqual([expect.stringContaining('Relay.run runs once for each instance')]);
  });

  it('is logged: no LatchkeyModule', async () => {
    const Service = cleanupService();
    const module = await Test.createTestingModule({ providers: [Service] }).compile();
    expect((await module.init()).get(Service).run()).toBe('cleaned');
    expect(logged).toEqual([expect.stringContaining('@CronOnce on CleanupService.run will never run')]);
  });

  it('fails the start in a guard, and the load of a lazy module', async () => {
    class Guard extends cleanupService() {
      canActivate() {
        return true;
      }
    }
    @Controller()
    @UseGuards(Guard)
    class Routes {}
    await expect(startReplica({ controllers: [Routes] })).rejects.toThrow('Guard.run will never run');
    const loader = (await startReplica({})).get(LazyModuleLoader);
    @Module({ providers: [Worker] })
    class Lazy {}
    await expect(loader.load(() => Lazy)).rejects.toThrow('Worker.relay will never run');
  });

  it.each([LeaderOnly('a'), Locked('a'), ConfigHealth('a'), CronOnce('@daily', { name: 'a' }), OnConfigChange('shop')])(
    'is refused on a static method and on a property (%#)',
    (decorator) => {
      class Jobs {
        static run() {}
        arrow = () => {};
      }
      for (const [target, key] of [[Jobs, 'run'] as const, [Jobs.prototype, 'arrow'] as const])
        expect(() => decorator(target, key, Object.getOwnPropertyDescriptor(target, key) ?? {})).toThrow(
          `Jobs.${key} needs an instance method`,
        );
    },
  );

  it('fails the start: a name that the cluster refuses', async () => {
    await expect(startReplica({ providers: [cleanupService({ name: 'x'.repeat(600) })] })).rejects.toThrow(
      '@CronOnce on CleanupService.run cannot work',
    );
  });

  const GRANTS = [
    { permission: 'lock', resource: 'election', name: 'relay' },
    { permission: 'lock', resource: 'lock', name: 'cron' },
    { permission: 'read', resource: 'key', name: 'cron/' },
    { permission: 'write', resource: 'key', name: 'cron/' },
    { permission: 'read', resource: 'config', name: 'shop' },
  ] as const;

  it('fails the start for each grant that the role lacks, and the check changes nothing', async () => {
    await useAuthentication();
    const admin = await cluster.connect();
    const { revision } = await admin.kv.put('before', '');
    for (const [index, method] of ['relay', 'report', 'report', 'report', 'changed'].entries()) {
      const token = await cluster.createToken({ grants: GRANTS.toSpliced(index, 1) });
      const start = startReplica({ providers: [Worker] }, { token });
      await expect(start).rejects.toThrow(PermissionDeniedError);
      await expect(start).rejects.toThrow(`on Worker.${method} cannot work: identity "test" lacks`);
    }
    expect((await admin.kv.put('after', '')).revision).toBe(revision + 1);
    const app = await startReplica({ providers: [Worker] }, { token: await cluster.createToken({ grants: GRANTS }) });
    await eventually(() => expect(app.get(Worker).terms).toBe(1));
  });
});

describe('forRoot imported twice', () => {
  it('shares one client if the options are equal', async () => {
    const app = await startReplica({ providers: [Worker], imports: [LatchkeyModule.forRoot(cluster.connectOptions)] });
    await (await cluster.connect()).config('shop').set('a', 1);
    await cluster.advanceTime(1_000);
    expect(app.get(Worker)).toMatchObject({ terms: 1, changes: 1 });
  });

  it('uses the first, and names the options that it ignores', async () => {
    const other = LatchkeyModule.forRoot({ ...cluster.connectOptions, clientName: 'other', shutdownTimeoutMs: 5 });
    const app = await startReplica({ imports: [other] }, { clientName: 'first' });
    expect(await app.get(Latchkey).instances()).toMatchObject([{ name: 'first' }]);
    expect(logged).toEqual([expect.stringContaining('ignores the second clientName, shutdownTimeoutMs;')]);
  });

  it('accepts other nodes of the same cluster, but not another cluster', async () => {
    const { endpoints } = cluster.connectOptions;
    const sameCluster = LatchkeyModule.forRoot({ ...cluster.connectOptions, endpoints: endpoints.slice(1) });
    await startReplica({ imports: [sameCluster] }, { endpoints: endpoints.slice(0, 1) });
    await using second = await createTestCluster({ nodes: 1 });
    await expect(startReplica({ imports: [LatchkeyModule.forRoot(second.connectOptions)] })).rejects.toThrow(
      'for two clusters',
    );
  });
});
