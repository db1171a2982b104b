// Every kind of work that a client can run, written as the manual advises.
import type { Latchkey } from '@latchkey/sdk';

export type Application = {
  readonly client: Latchkey;
  /** A step that cannot be cancelled, and that the named resource admits `permits` times at once. */
  step(resource: string, permits?: number): Promise<void>;
  /** Makes the call again and again, also during a shutdown, until the client refuses it. */
  repeat(call: () => Promise<unknown>): Promise<void>;
  sleep(ms: number): Promise<void>;
  readonly nowMs: () => number;
};

const logger = { warn: (): void => undefined, error: (): void => undefined };

export const WORKLOADS: Readonly<Record<string, (app: Application) => Promise<unknown>>> = {
  lock: (app) => app.repeat(() => app.client.lock('a').run(() => app.step('a'))),
  lockAll: (app) => app.repeat(() => app.client.lockAll(['b', 'c']).run(() => app.step('b'))),
  rwLock: (app) =>
    app.repeat(() =>
      app.client
        .rwLock('d')
        .write()
        .run(() => app.step('d')),
    ),
  semaphore: (app) => app.repeat(() => app.client.semaphore('e', { permits: 2 }).run(() => app.step('e', 2))),
  timedLock: (app) => app.repeat(() => app.client.timedLock('f', { ttlMs: 3_600_000 }).run(() => app.step('f'))),
  acquire: (app) =>
    app.repeat(async () => {
      const lock = await app.client.lock('g').acquire();
      await app.step('g');
      await lock.release();
    }),
  runOnce: (app) =>
    app.repeat(async () => {
      const name = `h${Math.floor(app.nowMs() / 2_000)}`;
      await app.client.runOnce(name, () => app.step(name));
      await app.sleep(1_000);
    }),
  election: (app) =>
    app.client.election('i').run(null, async ({ signal }) => {
      while (!signal.aborted) await app.step('i');
    }),
  campaign: (app) =>
    app.repeat(async () => {
      const leadership = await app.client.election('j').campaign(null);
      while (!leadership.signal.aborted) await app.step('j');
      await leadership.resign();
    }),
  cron: (app) => app.client.cron('k', '@every 2s', () => app.step('k'), { logger }),
  checkpoints: (app) =>
    app.client.cron(
      'l',
      '@every 2s',
      async ({ signal, save, checkpoint = 0 }) => {
        for (let count = checkpoint; !signal.aborted; await save((count += 1))) await app.step('l');
      },
      { catchUp: true, logger },
    ),
  partitions: (app) =>
    app.client.partitions('m', { count: 2, settleMs: 0, logger }).join(async ({ name, signal }) => {
      while (!signal.aborted) await app.step(`m${name}`);
    }),
};

/** These hold without a function, so a further lock that they ask for counts as a new call. */
export const WITHOUT_FUNCTION: readonly string[] = ['g', 'j'];
