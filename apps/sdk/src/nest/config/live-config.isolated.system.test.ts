import { join } from 'node:path';
import type { ModuleMetadata } from '@nestjs/common';
import { ConfigModule, ConfigService, registerAs } from '@nestjs/config';
import { Min } from 'class-validator';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../../../test/support/eventually.js';
import { scratchDirectory } from '../../../../../test/support/scratch.js';
import { Latchkey, type ConfigChange } from '../../index.js';
import { latchkeyConfigLoader, LatchkeyModule, LiveConfig, OnConfigChange, type LiveConfigOptions } from '../index.js';
import { cluster, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

const LAYERS = ['base', 'payments'];

class Limits {
  @Min(1) max!: number;
}

class Payments {
  readonly initialMax: number;
  readonly changes: unknown[] = [];
  hasHeardOfLayers = false;

  constructor(@LiveConfig(LAYERS, 'limits') readonly limits: LiveConfig<Limits>) {
    this.initialMax = limits.value.max;
  }

  @OnConfigChange(LAYERS)
  layersChanged(): void {
    this.hasHeardOfLayers = true;
  }

  @OnConfigChange('payments', 'limits/')
  changed({ value }: ConfigChange): void {
    if (this.changes.push(value) === 1) throw new Error('not ready');
  }
}

const LIMITS: LiveConfigOptions<Limits> = { namespace: LAYERS, path: 'limits', validate: Limits };
const application = (options: LiveConfigOptions<Limits>): ModuleMetadata => ({
  providers: [Payments],
  imports: [
    LatchkeyModule.forFeature([options]),
    ConfigModule.forRoot({
      ignoreEnvFile: true,
      load: [
        latchkeyConfigLoader(cluster.connectOptions, options),
        registerAs(
          'limits',
          latchkeyConfigLoader(() => cluster.connectOptions, options),
        ),
      ],
    }),
  ],
});

describe('configuration in Nest', () => {
  it('reveals secrets where it is asked to', async () => {
    class Database {
      password: unknown;

      constructor(@LiveConfig('db') readonly settings: LiveConfig<object>) {}

      @OnConfigChange('db', '', { reveal: true })
      changed({ value }: ConfigChange): void {
        this.password = value;
      }
    }
    const config = (await cluster.connect()).config('db');
    await config.set('password', 'one', { secret: true });
    const app = await startReplica({
      providers: [Database],
      imports: [LatchkeyModule.forFeature([{ namespace: 'db', reveal: true }])],
    });
    expect(app.get(Database).settings.value).toEqual({ password: 'one' });
    await config.set('password', 'two', { secret: true });
    await expect.poll(() => app.get(Database).password).toBe('two');
  });

  it('has values in constructors, follows valid updates and reports each change', async () => {
    const admin = await cluster.connect();
    await admin.config('base').set('limits/max', 5);
    const app = await startReplica(application(LIMITS));
    const [payments, config] = [app.get(Payments), app.get(ConfigService)];
    expect([payments.initialMax, config.get('max'), config.get('limits.max')]).toEqual([5, 5, 5]);

    await admin.config('payments').set('limits/max', 7);
    await eventually(() => expect(payments.limits.value.max).toBe(7));
    await admin.config('payments').set('other', 1);
    await admin.config('payments').set('limits/max', 0, { force: true });
    await eventually(() => expect(logged).toHaveLength(2));
    await eventually(() => expect(payments.changes).toEqual([7, 0]));
    expect(payments.limits.value.max).toBe(7);
    await app.close();
    expect(logged).toEqual([
      'Payments.changed failed: Error: not ready',
      expect.stringContaining('keeps its last good value'),
    ]);
  });

  it('does not start with invalid or unregistered settings', async () => {
    await expect(startReplica({ imports: [LatchkeyModule.forFeature([LIMITS])] })).rejects.toThrow('limits/max');
    await expect(startReplica({ providers: [Payments] })).rejects.toThrow('LatchkeyModule.forFeature');
  });

  it('starts from the last-known-good file while the cluster is down, then catches up', async () => {
    const folder = scratchDirectory();
    const options = { ...LIMITS, lastKnownGoodFile: join(folder, 'limits.json') };
    await (await cluster.connect()).config('base').set('limits/max', 5);
    await (await startReplica(application(options))).close();
    const killed = [await cluster.killLeader(), await cluster.killLeader()];

    const app = await startReplica(application(options), { waitForCluster: false });
    const payments = app.get(Payments);
    expect([payments.initialMax, app.get(ConfigService).get('max')]).toEqual([5, 5]);
    expect(payments.limits.staleMs).toBeGreaterThan(0);

    await cluster.advanceTime(30_000);
    for (const id of killed) await cluster.restart(id);
    await cluster.advanceTime(15_000);
    await (await cluster.connect()).config('payments').set('limits/max', 7);
    await eventually(() => expect([payments.limits.value.max, payments.changes]).toEqual([7, [7]]));
    let attempt = 0;
    await eventually(async () => {
      await app
        .get(Latchkey)
        .config('base')
        .set('other', (attempt += 1));
      expect(payments.hasHeardOfLayers).toBe(true);
    });
  });
});
