// @module-tag posix
// @module-tag postgres
import { expect, it } from 'vitest';
import { PairProcess, startPair } from '../../e2e/standby/pair.js';
import { importReleasedSdk } from './released-build.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

it.for(['SIGTERM', 'SIGKILL', 'SIGSTOP'] as const)(
  'the released SDK on a standby keeps its lock, watch and writes through %s and a deploy',
  async (signal) => {
    const { database, active, standby } = await startPair();
    await using client = await (await importReleasedSdk()).connect({ endpoints: [standby.url], ...PATIENT });
    const first = await client.kv.put('key', 'first');
    const lock = await client.lock('held').acquire();
    const watch = client.kv.watch('key', { fromRevision: first.revision + 1 });
    const writeUntil = async (end: AbortSignal): Promise<void> => {
      while (!end.aborted) {
        const { revision } = await client.kv.put('key', 'next');
        // A write that was applied twice would show as an event too many.
        expect((await watch.next()).value).toMatchObject({ revision });
      }
    };
    const writeThrough = async (change: () => Promise<unknown>): Promise<void> => {
      const over = new AbortController();
      await Promise.all([writeUntil(over.signal), change().finally(() => over.abort())]);
    };
    await writeThrough(async () => active.program.child.kill(signal) && standby.active());
    // Here the client also meets the refusals of a process that stops, and of one that starts.
    await writeThrough(async () => {
      await standby.program.stop();
      await PairProcess.start(database.url, { LATCHKEY_CLIENT_PORT: String(standby.port) });
    });
    expect(lock.signal.reason).toBeUndefined();
    await lock.release();
  },
);
