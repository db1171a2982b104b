import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import type { RunOnceContext } from './run-once.js';

async function start() {
  const cluster = await startVirtualCluster();
  const client = await cluster.connect();
  const { queues, platform } = CORES.get(client) ?? expect.fail();
  const whileWorking = vi.spyOn(queues.reports, 'whileWorking').mockResolvedValue();
  const send = vi.spyOn(queues.reports, 'send').mockReturnValue();
  /** For how long the cluster would now be told that the run is healthy. */
  const healthyMs = (): number | null => {
    const untilMs = whileWorking.mock.lastCall?.[2]() ?? null;
    return untilMs === null ? null : untilMs - platform.clock.nowMs();
  };
  return { cluster, client, healthyMs, reported: () => send.mock.calls.map(([event]) => event) };
}

describe('a run', () => {
  it.each([
    [PROBLEM_AFTER_MS / 3, 0, PROBLEM_AFTER_MS],
    [30_000, 90_000, 90_000],
  ])('after one of %i ms is healthy for %i ms, and for %i ms after progress', async (tookMs, atStartMs, laterMs) => {
    const { cluster, client, healthyMs } = await start();
    const seen: unknown[] = [];
    const work = async ({ progress }: RunOnceContext): Promise<void> => {
      await Promise.resolve();
      seen.push(healthyMs());
      progress();
      seen.push(healthyMs());
    };
    await client.runOnce('m', (context) => work(context).then(() => cluster.advanceTime(tookMs)), { forMs: 1 });
    await cluster.advanceTime(10);
    await client.runOnce('m', work, { forMs: 1 });
    expect(seen).toEqual([null, PROBLEM_AFTER_MS, atStartMs, laterMs]);
  });

  it('is not reported as skipped', async () => {
    const onSkip = vi.fn<() => void>();
    await (await start()).client.runOnce('m', () => 'a', { onSkip });
    expect(onSkip).not.toHaveBeenCalled();
  });

  it('that throws is reported as failed, and its error stays as it is', async () => {
    const { client, reported } = await start();
    const error = new Error('no database');
    await expect(client.runOnce('m', () => Promise.reject(error))).rejects.toBe(error);
    expect([reported(), 'hasRun' in error]).toEqual([['failed'], false]);
  });

  it('that throws after the loss of its lock is no failure of the function, and says that it has run', async () => {
    const { cluster, client, reported } = await start();
    const running = client.runOnce('m', ({ signal }) =>
      cluster.expireSession(client).then(() => signal.throwIfAborted()),
    );
    await expect(running).rejects.toMatchObject({ code: 'SESSION_LOST', hasRun: true });
    expect(reported()).toEqual([]);
  });

  it('whose success cannot be recorded gives its result with the error', async () => {
    const { client } = await start();
    const running = client.runOnce('m', () => client.kv.delete({ prefix: 'locks/' }).then(() => 'result'));
    await expect(running).rejects.toMatchObject({ hasRun: true, result: 'result' });
  });

  it('refuses a time limit, and says where to set one', async () => {
    const { client } = await start();
    await expect(client.runOnce('m', () => 'a', Object({ timeoutMs: 5 }))).rejects.toThrow('set a time limit inside');
  });
});
