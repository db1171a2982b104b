import { expect, it, onTestFinished } from 'vitest';
import { PairProcess, startPair } from '../../e2e/standby/pair.js';
import { importReleasedSdk, type Release } from './released-build.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

export function testSdksOnStandby(releases: readonly Release[], signals: readonly NodeJS.Signals[]): void {
  it.for(signals)(
    'released SDKs on a standby keep locks, watches and writes through %s and a deploy',
    { tags: ['postgres'] },
    async (signal) => {
      const { database, active, standby } = await startPair();
      const users = await Promise.all(
        releases.map(async (release) => {
          const client = await (await importReleasedSdk(release)).connect({ endpoints: [standby.url], ...PATIENT });
          const key = release.version;
          const { revision } = await client.kv.put(key, 'first');
          return {
            client,
            key,
            lock: await client.lock(key).acquire(),
            watch: client.kv.watch(key, { fromRevision: revision + 1 }),
          };
        }),
      );
      const writeThrough = async (change: () => Promise<unknown>): Promise<void> => {
        const over = new AbortController();
        const writing = users.map(async ({ client, key, watch }) => {
          while (!over.signal.aborted) {
            const { revision } = await client.kv.put(key, 'next');
            // A write that was applied twice would show as an event too many.
            expect((await watch.next()).value).toMatchObject({ revision });
          }
        });
        await Promise.all([...writing, change().finally(() => over.abort())]);
      };
      await writeThrough(async () => active.program.child.kill(signal) && standby.active());
      // Here the clients also meet the refusals of a process that stops, and of one that starts.
      await writeThrough(async () => {
        await standby.program.stop();
        await PairProcess.start(database.url, { LATCHKEY_CLIENT_PORT: String(standby.port) });
      });
      for (const { client, key, lock } of users) {
        onTestFinished(() => client.close());
        expect(lock.signal.aborted, key).toBe(false);
        await lock.release();
      }
    },
  );
}
