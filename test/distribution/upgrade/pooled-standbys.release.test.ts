// @module-tag posix
import { describe, expect, it } from 'vitest';
import { clientOf, PairProcess } from '../../e2e/standby/pair.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { Pooler } from '../../support/poolers.js';
import { RELEASES } from './released-build.js';

/** The only release that reads heartbeats from advisory locks alone. */
const RELEASE = RELEASES.find(({ version }) => version === '0.6.0') ?? expect.unreachable('0.6.0 is not listed');

describe('a rolling deploy from 0.6', { tags: ['postgres', 'pgbouncer'] }, () => {
  it.each(['session', 'transaction'] as const)('to a pooler in %s mode keeps locks', async (mode) => {
    const database = await createManagedDatabase();
    await using pooler = await Pooler.pgbouncer(database.url, { mode });
    const startOld = () =>
      PairProcess.start(mode === 'session' ? pooler.url : database.url, {}, { entry: RELEASE.server });
    const [oldActive, oldStandby] = [await startOld(), await startOld()];
    const first = await PairProcess.start(pooler.url);
    const client = await clientOf(first);
    const held = await client.lock('held').acquire();
    const work = async () => {
      // Longer than the silence after which a process is replaced.
      for (const endMs = performance.now() + 4_000; performance.now() < endMs;) await client.kv.put('key', 'value');
    };
    await work();
    expect([oldActive, oldStandby, first].map(({ takeovers }) => takeovers)).toEqual([1, 0, 0]);

    // The new process must win this takeover, to be judged by an old one.
    oldStandby.program.child.kill('SIGSTOP');
    await oldActive.program.stop();
    await first.active();
    oldStandby.program.child.kill('SIGCONT');
    await work();
    const forwarded = await clientOf(oldStandby);
    await forwarded.kv.put('key', 'forwarded');
    await forwarded.close();
    expect([oldStandby.takeovers, first.takeovers]).toEqual([0, 1]);

    const second = await PairProcess.start(pooler.url);
    await oldStandby.program.stop();
    await work();
    expect([first.takeovers, second.takeovers]).toEqual([1, 0]);
    expect(held.signal.reason).toBeUndefined();
    await client.close();
  });
});
