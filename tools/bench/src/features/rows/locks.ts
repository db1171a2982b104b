import { join } from 'node:path';
import pg from 'pg';
import { FENCE_TABLE_SQL, type SqlRunner } from '@latchkey/sdk';
import { startEmbeddedPostgres } from '../../../../../apps/cli/src/postgres/embedded-postgres.js';
import { currentLock, LeaderOnly, Locked, type LockedOptions } from '../../../../../apps/sdk/src/nest/index.js';
import type { Calls, Feature } from '../feature.js';
import type { Scene } from '../scene.js';

const nothing = (): Promise<void> => Promise.resolve();

async function lockedMethod(
  scene: Scene,
  names: string | string[],
  options: LockedOptions = {},
  work = nothing,
): Promise<() => Promise<void>> {
  class Service {
    @Locked(names, options)
    run(): Promise<void> {
      return work();
    }
  }
  const service = (await scene.nest([Service])).get(Service);
  return () => service.run();
}

async function httpPair(scene: Scene, body: { lease: string; caller?: string }, kind: object = {}): Promise<void> {
  await scene.http(`POST /v1/locks/${scene.name}/acquire`, { ...body, ...kind });
  await scene.http(`POST /v1/locks/${scene.name}/release`, body);
}

/** The calls that take and release the scene's lock, with `kind` as the fields and flags that choose its kind. */
async function pairs(scene: Scene, options: LockedOptions = {}, kind: object = {}, flags = ''): Promise<Calls> {
  const lease = await scene.lease();
  return {
    nest: await lockedMethod(scene, scene.name, options),
    http: () => httpPair(scene, { lease }, kind),
    cli: () => scene.cli(`lock ${scene.name}${flags} -- true`),
  };
}

async function holdLocks(scene: Scene): Promise<void> {
  const holder = await scene.client();
  await scene.fill((name) => holder.lock(name).acquire());
}

export const LOCKS: readonly Feature[] = [
  [
    'lock',
    'Lock pair, # others held',
    1_000,
    async (scene) => {
      await holdLocks(scene);
      const lock = (await scene.client()).lock(scene.name);
      return { ...(await pairs(scene)), sdk: () => lock.run(nothing) };
    },
  ],
  [
    'read-lock',
    'Read lock, # readers',
    100,
    async (scene) => {
      const [holder, client] = [await scene.client(), await scene.client()];
      await scene.fill(() => holder.rwLock(scene.name).read().acquire());
      const others = await pairs(scene, { mode: 'read' }, { mode: 'shared' }, ' --shared');
      return { ...others, sdk: () => client.rwLock(scene.name).read().run(nothing) };
    },
  ],
  [
    'semaphore',
    'Semaphore, # holders',
    100,
    async (scene) => {
      const [holder, client, kind] = [await scene.client(), await scene.client(), { permits: scene.size + 1 }];
      await scene.fill(() => holder.semaphore(scene.name, kind).acquire());
      const others = await pairs(scene, kind, kind, ` --permits ${kind.permits}`);
      return { ...others, sdk: () => client.semaphore(scene.name, kind).run(nothing) };
    },
  ],
  [
    'lock-all',
    '`lockAll` of # names',
    25,
    async (scene) => {
      const [client, lease, names] = [await scene.client(), await scene.lease(), scene.names()];
      return {
        sdk: () => client.lockAll(names).run(nothing),
        nest: await lockedMethod(scene, names),
        http: async () => {
          await scene.http('POST /v1/locks/-/acquire-all', { lease, names });
          await scene.http(`POST /v1/locks/${names[0]}/release`, { lease });
        },
        cli: () => scene.cli(`lock ${names.join(' --also ')} -- true`),
      };
    },
  ],
  [
    'timed-lock',
    'Timed lock, # others held',
    100,
    async (scene) => {
      const [client, options] = [await scene.client(), { ttlMs: 60_000 }];
      const holds = await scene.fill((name) => client.timedLock(name, options).acquire());
      scene.defer(() => Promise.all(holds.map((hold) => hold.release())));
      return {
        sdk: async () => (await client.timedLock(scene.name, options).acquire()).release(),
        http: () =>
          scene.cleanedUp(async () =>
            scene.http(`POST /v1/locks/${scene.name}/acquire`, { lease: await scene.lease() }),
          ),
      };
    },
  ],
  [
    'waiters',
    '# callers take one lock in turn',
    10,
    async (scene) => {
      const [client, lease, method] = [
        await scene.client(),
        await scene.lease(),
        await lockedMethod(scene, scene.name),
      ];
      const all = (call: (caller: string) => Promise<unknown>) => () => Promise.all(scene.names('').map(call));
      return {
        sdk: all(() => client.lock(scene.name).run(nothing)),
        nest: all(method),
        http: all((caller) => httpPair(scene, { lease, caller }, { waitMs: 60_000 })),
      };
    },
  ],
  [
    'list-locks',
    'List # locks',
    1_000,
    async (scene) => {
      await holdLocks(scene);
      const client = await scene.client();
      return {
        expected: `${scene.name}/000001`,
        sdk: () => client.listLocks(),
        http: () => scene.http('GET /v1/locks'),
        cli: () => scene.cli('locks'),
        dashboard: () => scene.tab.visit('locks', `${scene.name}/000001`),
      };
    },
  ],
  [
    'lock-history',
    'History of a lock, # holds',
    10,
    async (scene) => {
      const lock = (await scene.client()).lock(scene.name);
      await scene.fill(() => lock.run(nothing));
      return {
        expected: 'released',
        sdk: () => lock.history(),
        http: () => scene.http(`GET /v1/locks/${scene.name}/history`),
        cli: () => scene.cli(`locks ${scene.name} --history`),
        dashboard: () => scene.tab.visit(`locks?name=${scene.name}`, 'released'),
      };
    },
  ],
  [
    'election',
    'Start and lead, # other elections',
    100,
    async (scene) => {
      const other = await scene.client();
      await scene.fill((name) => other.election(name).campaign(name));
      const nest = (): Promise<unknown> =>
        new Promise((resolve, reject) => {
          class Leader {
            @LeaderOnly(scene.name)
            lead(): void {
              resolve(started);
            }
          }
          const started = scene.nest([Leader]).catch(reject);
        });
      return {
        sdk: async () => (await scene.client()).election(scene.name).campaign(1),
        nest,
        http: async () => scene.http(`POST /v1/elections/${scene.name}/campaign`, { lease: await scene.lease() }),
        cli: () => scene.cliPrints(`elect ${scene.name} 1`, 'elected'),
      };
    },
  ],
  [
    'list-elections',
    'List # elections',
    100,
    async (scene) => {
      const leader = await scene.client();
      await scene.fill((name) => leader.election(name).campaign(name));
      return {
        expected: `${scene.name}/000001`,
        http: () => scene.http('GET /v1/elections'),
        cli: () => scene.cli('elections'),
        dashboard: () => scene.tab.visit('elections', `${scene.name}/000001`),
      };
    },
  ],
  [
    'fence',
    'Lock and fenced write, # fences',
    10_000,
    async (scene) => {
      const postgres = await startEmbeddedPostgres({
        dataDirectory: join(scene.stage.folder, 'fence'),
        log: () => undefined,
      });
      scene.defer(() => postgres.stop());
      const fence = new pg.Pool({ connectionString: postgres.url });
      scene.defer(() => fence.end());
      await fence.query(
        `DROP TABLE IF EXISTS latchkey_fence, orders; ${FENCE_TABLE_SQL}; CREATE TABLE orders (id int)`,
      );
      await fence.query('INSERT INTO latchkey_fence SELECT n, 1 FROM generate_series(1, $1) n', [scene.size]);
      const write = async (sql: SqlRunner): Promise<void> => void (await sql.query('INSERT INTO orders VALUES (1)'));
      const lock = (await scene.client()).lock(scene.name, { fence });
      return {
        sdk: () => lock.run(({ transaction }) => transaction(write)),
        nest: await lockedMethod(scene, scene.name, { fence }, () => currentLock().transaction(write)),
      };
    },
  ],
];
