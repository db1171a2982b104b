import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { checkoutVersions, ROOT, sharedInstall } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';

/** Uses every feature once, on the test kit. */
const SCENARIO = `
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { Latchkey, type ConfigChange } from '@latchkey/sdk';
import {
  CronOnce, currentLock, LATCHKEY_OPTIONS, latchkeyConfigLoader, LatchkeyHealthIndicator, LatchkeyModule,
  LatchkeyTestingModule, LeaderOnly, LiveConfig, Locked, OnConfigChange,
} from '@latchkey/sdk/nest';
import { createTestCluster } from '@latchkey/sdk/testing';
import { Global, Inject, Injectable, Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { Test } from '@nestjs/testing';

@Injectable()
class Orders extends EventEmitter {
  constructor(readonly client: Latchkey, @LiveConfig('shop') readonly settings: LiveConfig<{ max: number }>) { super(); }
  @Locked('orders/:0') async holds(id: number) {
    return (await this.client.lock('orders/' + id).inspect()).holders[0].fencingToken === currentLock().fencingToken;
  }
  @LeaderOnly('consumer') async consume() { this.emit('elected'); }
  @CronOnce('* * * * * *', { name: 'report' }) report() { this.emit('fired'); }
  @OnConfigChange('shop') changed(change: ConfigChange) { this.emit(change.key); }
}

/** The order of hooks differs between versions of Nest, and for global modules. */
async function checkLifecycle(isGlobal: boolean): Promise<void> {
  const events: string[] = [];
  const pause = () => new Promise((resolve) => setTimeout(resolve, 200));
  class Relay extends EventEmitter {
    constructor(@Inject(Latchkey) readonly client: Latchkey) { super(); }
    async onApplicationBootstrap() { await pause(); events.push('up'); }
    onModuleDestroy() { events.push('down'); }
    async onApplicationShutdown() { await this.client.kv.get('the client is still open'); }
    @LeaderOnly('relay') async run({ signal }: { signal: AbortSignal }) {
      events.push('elected');
      this.emit('elected');
      await once(signal, 'abort').then(pause);
      events.push('stopped');
    }
  }
  @Module({ providers: [Relay] }) class Inner {}
  if (isGlobal) Global()(Inner);
  @Module({ imports: [Inner] }) class Middle {}
  @Module({ imports: [Middle] }) class Outer {}
  const app = await Test.createTestingModule({ imports: [Outer, LatchkeyTestingModule] }).compile();
  await Promise.all([once(app.get(Relay), 'elected'), app.init()]);
  // As when a signal arrives during close(). Nest 10 and 11 then run every hook twice.
  await Promise.all([app.close(), app.close()]);
  assert.deepEqual([...new Set(events)], ['up', 'elected', 'stopped', 'down']);
}

/** Never closed: the runner must exit all the same. */
async function checkUnitTest(): Promise<void> {
  const imports = [LatchkeyTestingModule.forRoot({ settings: { shop: { max: 3 } } }), LatchkeyModule.forFeature([{ namespace: 'shop' }])];
  const orders = (await Test.createTestingModule({ imports, providers: [Orders] }).compile()).get(Orders);
  assert.deepEqual([await orders.holds(1), orders.settings.value.max], [true, 3]);
}

/** The module sees a factory's result through a private method of Nest. */
async function checkEarlyOverride(): Promise<void> {
  class Seeds { @Locked('seeds') async plant() { return 0; } }
  class MoreSeeds extends Seeds { override async plant() { return currentLock().fencingToken; } }
  const providers = [
    { provide: Seeds, useFactory: () => new MoreSeeds() },
    { provide: 'token', useFactory: (seeds: Seeds) => seeds.plant(), inject: [Seeds] },
  ];
  const app = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers }).compile();
  assert.ok(app.get('token') > 0);
  await app.close();
}

export async function scenario(): Promise<void> {
  await checkEarlyOverride();
  await checkUnitTest();
  for (const isGlobal of [false, true]) await checkLifecycle(isGlobal);
  const cluster = await createTestCluster();
  const shop = (await cluster.connect()).config('shop');
  await shop.set('max', 5);
  class Unreachable { createLatchkeyOptions() { return { endpoints: [] }; } }
  const imports = [
    LatchkeyModule.forRootAsync({ useClass: Unreachable }),
    LatchkeyModule.forFeature([{ namespace: 'shop' }]),
    ConfigModule.forRoot({ load: [latchkeyConfigLoader({ endpoints: [] }, { namespace: 'shop' })] }),
    TerminusModule.forRoot({ logger: false }),
  ];
  try {
    const twice = [100, 200].map((shutdownTimeoutMs) => LatchkeyModule.forRoot({ ...cluster.connectOptions, shutdownTimeoutMs }));
    await (await Test.createTestingModule({ imports: twice }).compile()).close();
    const app = await Test.createTestingModule({ imports, providers: [Orders] })
      .overrideProvider(LATCHKEY_OPTIONS).useValue(cluster.connectOptions).compile();
    const orders = app.get(Orders);
    assert.deepEqual([orders.settings.value.max, app.get(ConfigService).get('max')], [5, 5]);
    await Promise.all([once(orders, 'elected'), once(orders, 'fired'), app.init()]);
    await Promise.all([once(orders, 'max'), shop.set('max', 6)]);
    await Promise.all([once(orders, 'elected'), cluster.expireSession(orders.client)]);
    await cluster.killLeader();
    assert.equal(await orders.holds(7), true);

    const check = (timeoutMs: number) =>
      app.get(HealthCheckService).check([() => app.get(LatchkeyHealthIndicator).pingCheck('latchkey', { timeoutMs })]);
    assert.equal((await check(30_000)).status, 'ok');
    await cluster.partition(orders.client);
    await assert.rejects(check(10), { status: 503 });
    await cluster.heal();
    await app.close();
  } finally {
    await cluster.close();
  }
}`;

const FILES = {
  'tsconfig.json': await readFile(join(ROOT, 'examples/nest-orders/tsconfig.json'), 'utf8'),
  'src/scenario.ts': SCENARIO,
  'src/app.spec.ts': `import { scenario } from './scenario.js'; declare const it: Function; it('runs', scenario, 100_000);`,
};
const JEST = ['--runInBand', '--transform={}', 'dist/app.spec'];

describe('the installed @latchkey/sdk/nest with Test.createTestingModule', { timeout: INSTALL_TIMEOUT_MS }, () => {
  it('works with Nest 12 as ES modules, under Vitest and Jest', async () => {
    await using project = await PackageProject.create({ files: { ...FILES, 'package.json': '{ "type": "module" }' } });
    await project.run('tsc');
    expect((await project.run('vitest', ['run', '--globals', 'src/app.spec'])).stdout).toMatch(/Tests +1 passed/);
    expect((await project.run('jest', JEST, { NODE_OPTIONS: '--experimental-vm-modules' })).stderr).toMatch(
      /Tests: +1 passed/,
    );
  });

  it.each([
    { nest: '10.4.22', terminus: '10.3.0', config: '3.3.0' },
    { nest: '11.2.14', terminus: '11.0.0', config: '4.0.2' },
  ])('works with Nest $nest as CommonJS, under Jest', async ({ nest, terminus, config }) => {
    const dependencies = {
      ...checkoutVersions('@types/node', 'reflect-metadata', 'rxjs'),
      '@nestjs/common': nest,
      '@nestjs/core': nest,
      '@nestjs/testing': nest,
      '@nestjs/terminus': terminus,
      '@nestjs/config': config,
    };
    const tools = join(await sharedInstall(), 'node_modules/.bin');
    await using project = await PackageProject.create({ files: FILES, dependencies });
    await project.run(join(tools, 'tsc'));
    expect((await project.run(join(tools, 'jest'), JEST)).stderr).toMatch(/Tests: +1 passed/);
  });
});
