import { LatchkeyHealthIndicator } from '../../../../../apps/sdk/src/nest/index.js';
import type { Feature } from '../feature.js';
import { jobClient, scheduleOf } from './jobs.js';
import { storeKeys } from './keys.js';

export const CLUSTER: readonly Feature[] = [
  [
    'backup',
    'Back up # keys',
    1_000,
    async (scene) => {
      const { kv } = await storeKeys(scene);
      await kv.compact((await kv.put(scene.name, '')).revision);
      return {
        http: async () => (await scene.stream('GET /v1/backup')).arrayBuffer(),
        cli: () => scene.cli('backup keys.backup --force'),
      };
    },
  ],
  [
    'status',
    'Status, # keys',
    1_000,
    async (scene) => {
      const client = await storeKeys(scene);
      const health = (await scene.nest([])).get(LatchkeyHealthIndicator);
      return {
        sdk: () => client.status(),
        nest: () => health.pingCheck('latchkey'),
        http: () => scene.http('GET /v1/cluster'),
        cli: () => scene.cli('status'),
        dashboard: () => scene.tab.visit('cluster', 'Members reachable'),
      };
    },
  ],
  [
    'problems',
    'Problems, # failed jobs',
    20,
    async (scene) => {
      const logger = { warn: () => undefined, error: () => undefined };
      const client = await jobClient(scene, scene.names());
      await scene.fill(async (name) => {
        await client.cron(name, scheduleOf(name), () => Promise.reject(new Error('out of stock')), { logger });
        await client.job(name).run();
      });
      return {
        expected: 'out of stock',
        http: () => scene.http('GET /v1/problems'),
        cli: () => scene.cli('problems', { exitCode: 1 }),
        dashboard: () => scene.tab.visit('cluster', 'out of stock'),
      };
    },
  ],
];
