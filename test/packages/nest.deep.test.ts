import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { checkoutVersions, ROOT, sharedInstall } from '../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../support/package-project.js';

/** Uses every feature once, on the test kit. */
const SCENARIO = `
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { Latchkey, type ConfigChange } from '@latchkey/sdk';
import {
  CronOnce, currentLock, LATCHKEY_OPTIONS, latchkeyConfigLoader, LatchkeyHealthIndicator, LatchkeyModule,
  LeaderOnly, LiveConfig, OnConfigChange, WithLock,
} from '@latchkey/sdk/nest';
import { createTestCluster } from '@latchkey/sdk/testing';
import { Injectable } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { Test } from '@nestjs/testing';

@Injectable()
class Orders extends EventEmitter {
  constructor(readonly client: Latchkey, @LiveConfig('shop') readonly settings: LiveConfig<{ max: number }>) { super(); }
  @WithLock('orders/:id') async holds(id: number) {
    return (await this.client.lock('orders/' + id).inspect()).holders[0].fencingToken === currentLock().fencingToken;
  }
  @LeaderOnly('consumer') async consume() { this.emit('elected'); }
  @CronOnce('* * * * * *') report() { this.emit('fired'); }
  @OnConfigChange('shop') changed(change: ConfigChange) { this.emit(change.key); }
}

export async function scenario(): Promise<void> {
  const cluster = await createTestCluster();
  const shop = (await cluster.connect()).config('shop');
  await shop.set('max', 5);
  class Unreachable { createLatchkeyOptions() { return { endpoints: [] }; } }
  const imports = [
    LatchkeyModule.forRootAsync({ useClass: Unreachable }),
    LatchkeyModule.forFeature([{ namespace: 'shop' }]),
    ConfigModule.forRoot({ load: [latchkeyConfigLoader(cluster.connectOptions, { namespace: 'shop' })] }),
    TerminusModule.forRoot({ logger: false }),
  ];
  try {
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
