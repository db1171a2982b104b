import type { Latchkey, PartitionContext } from '@latchkey/sdk';
import { CronOnce, Partitioned } from '../../../../../apps/sdk/src/nest/index.js';
import type { Feature } from '../feature.js';
import type { Scene } from '../scene.js';

const nothing = (): void => undefined;

/** Yearly, and different for each of `names()`, so that no result of one job serves another. */
export function scheduleOf(name: string): string {
  const minutes = Number(name.slice(-6));
  return `${minutes % 60} ${Math.floor(minutes / 60)} 1 1 *`;
}

/** A client whose jobs and groups are removed afterwards, because the lists of later rows would show them. */
export async function jobClient(scene: Scene, jobs: readonly string[] = []): Promise<Latchkey> {
  const cleaner = await scene.client();
  scene.defer(() => cleaner.kv.delete({ prefix: 'partitions/' }));
  scene.defer(() => Promise.all(jobs.map((name) => cleaner.job(name).remove())));
  return scene.client();
}

/** Resolves when the handler that `join` is given has been called for every partition. */
function ownAll(
  scene: Scene,
  join: (handler: (context: PartitionContext) => Promise<unknown>) => Promise<unknown>,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const owned = new Set<string>();
    const joined = join(({ name, signal }) => {
      if (owned.add(name).size === scene.size) resolve(joined);
      return new Promise((stop) => signal.addEventListener('abort', stop));
    }).catch(reject);
  });
}

export const JOBS: readonly Feature[] = [
  [
    'cron',
    'Start with # cron jobs',
    10,
    async (scene) => {
      await jobClient(scene, scene.names());
      const providers = scene.names().map((name) => {
        class Job {
          @CronOnce(scheduleOf(name), { name })
          run(): void {}
        }
        return Job;
      });
      return {
        sdk: async () => {
          const client = await scene.client();
          await scene.fill((name) => client.cron(name, scheduleOf(name), nothing));
        },
        nest: () => scene.nest(providers),
      };
    },
  ],
  [
    'list-jobs',
    'List # jobs',
    50,
    async (scene) => {
      const client = await jobClient(scene, scene.names());
      await scene.fill((name) => client.cron(name, scheduleOf(name), nothing).then(() => client.job(name).run()));
      const expected = `${scene.name}/000001`;
      return { expected, cli: () => scene.cli('jobs'), dashboard: () => scene.tab.visit('jobs', expected) };
    },
  ],
  [
    'run-job',
    'Run a job now, # earlier runs',
    10,
    async (scene) => {
      const client = await jobClient(scene, [scene.name]);
      await client.cron(scene.name, '@yearly', nothing);
      for (const _ of scene.names()) await client.job(scene.name).run();
      return {
        expected: 'succeeded',
        sdk: () => client.job(scene.name).run(),
        cli: () => scene.cli(`jobs ${scene.name} --run`),
        dashboard: async ({ start }) => {
          await scene.tab.visit(`jobs?name=${scene.name}&kind=cron`, 'Run…');
          start();
          await scene.tab.press('Run…', 'Run');
          return scene.tab.shows('The run succeeded');
        },
      };
    },
  ],
  [
    'once',
    '`runOnce`, # records',
    100,
    async (scene) => {
      const client = await scene.client();
      await scene.fill((name) => client.runOnce(name, nothing, { forMs: 600_000 }));
      return {
        sdk: ({ number }) => client.runOnce(`${scene.name}/run${number}`, nothing, { forMs: 600_000 }),
        cli: ({ number }) => scene.cli(`once ${scene.name}/run${number} --for 10m -- true`),
      };
    },
  ],
  [
    'partitions',
    'Start and own # partitions',
    100,
    async (scene) => {
      await jobClient(scene);
      const options = { count: scene.size, settleMs: 0 };
      return {
        sdk: async () => {
          const group = (await scene.client()).partitions(scene.name, options);
          // Otherwise the next start would count as one after a crash.
          scene.defer(() => group.leave());
          await ownAll(scene, (handler) => group.join(handler));
        },
        nest: () =>
          ownAll(scene, (handler) => {
            class Worker {
              @Partitioned(scene.name, options)
              work(context: PartitionContext): Promise<unknown> {
                return handler(context);
              }
            }
            return scene.nest([Worker]);
          }),
      };
    },
  ],
  [
    'show-group',
    'Show # partitions',
    100,
    async (scene) => {
      const group = (await jobClient(scene)).partitions(scene.name, { count: scene.size, settleMs: 0 });
      await ownAll(scene, (handler) => group.join(handler));
      return {
        cli: () => scene.cli(`partitions ${scene.name}`),
        dashboard: () => scene.tab.visit(`jobs?name=${scene.name}`, `Group ${scene.name}`),
      };
    },
  ],
];
