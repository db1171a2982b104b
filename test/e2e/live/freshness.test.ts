// A value never claims to be fresher than it is.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ProviderEvents } from '@openfeature/server-sdk';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { PROOF_LASTS_MS } from '../../../apps/sdk/src/config/live/freshness.js';
import { LatchkeyProvider } from '../../../apps/sdk/src/openfeature/index.js';
import { startVirtualCluster } from '../../../apps/sdk/src/test-support/virtual-cluster.js';
import { PAUSE_MS, PROOF_INTERVAL_MS } from '../../../apps/sdk/src/watch/cluster-contact.js';
import { environmentNumber } from '../../support/environment-number.js';
import { scratchDirectory } from '../../support/scratch.js';
import { PausableClient } from './pausable-client.js';

const SAMPLE_MS = 250;
const RECOVERY_MS = 15_000;

async function start(nodes = 1) {
  const cluster = await startVirtualCluster({ nodes });
  const writer = await cluster.connect();
  const reader = new PausableClient(cluster, writer);
  await reader.core.open();
  return { cluster, reader, config: writer.config('app') };
}

const STEP = fc.record({
  condition: fc.constantFrom('healthy', 'frozen', 'suspended', 'silent'),
  write: fc.constantFrom('none', 'set', 'delete', 'invalid'),
  isApplyStuck: fc.constantFrom(false, false, true),
  durationMs: fc.constantFrom(250, 1_000, 2_000, 3_000, 7_000, 16_000),
});
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never;

async function play(steps: readonly Step[]): Promise<void> {
  const { cluster, reader, config } = await start();
  const { client, time } = reader;
  let stored: Record<string, number> = {};
  const history = [{ value: stored, fromMs: 0 }];
  let [stuck, unstick, pauseEndMs] = [Promise.resolve(), (): void => undefined, 0];
  const options = { validate: z.record(z.string(), z.number().min(0)), apply: () => stuck };
  const lives = [await client.config('app').live('', options), await client.layers(['base', 'app']).live('', options)];
  const violations: string[] = [];
  const check = (): void => {
    for (const { value, staleMs } of reader.isPaused ? [] : lives) {
      const replacedAtMs = history[history.findLastIndex((each) => isDeepStrictEqual(each.value, value)) + 1]?.fromMs;
      const claimedMs = staleMs > 0 ? time.nowMs() - staleMs : Math.max(time.nowMs() - PROOF_LASTS_MS, pauseEndMs);
      if (claimedMs > (replacedAtMs ?? Infinity))
        violations.push(`${staleMs} at ${time.nowMs()}, replaced at ${replacedAtMs}`);
    }
  };
  for (const live of lives) for (const name of ['change', 'error'] as const) live.on(name, check);
  const last = { condition: 'healthy', write: 'set', isApplyStuck: false, durationMs: RECOVERY_MS } as const;
  for (const [index, { condition, write, isApplyStuck, durationMs }] of [...steps, last].entries()) {
    reader.become(condition);
    check();
    if (!reader.isPaused) unstick();
    if (!reader.isPaused && isApplyStuck) stuck = new Promise((resolve) => (unstick = resolve));
    await cluster.advanceTime(1);
    stored = { none: stored, delete: {}, set: { max: index }, invalid: { max: -1 } }[write];
    history.push({ value: stored, fromMs: time.nowMs() });
    if (write === 'delete') await config.delete('max', { force: true });
    else if (write !== 'none') await config.set('max', stored['max'], { force: true });
    for (let ms = 0; ms < durationMs; ms += SAMPLE_MS) await cluster.advanceTime(SAMPLE_MS).then(check);
    if (reader.isPaused && durationMs >= PAUSE_MS) pauseEndMs = time.nowMs();
  }
  expect(violations.slice(0, 3)).toEqual([]);
  for (const live of lives) expect([live.value, live.staleMs]).toEqual([stored, 0]);
  await cluster.close();
}

it('staleMs covers the age of a value through pauses, silence, invalid writes and stuck hooks', async () => {
  const numRuns = environmentNumber('FRESHNESS_RUNS', 30);
  await fc.assert(fc.property(fc.array(STEP, { minLength: 2, maxLength: 6 }), play), { numRuns });
});

it.each([1, 3])('an idle client of %i nodes shows 0, for one read an interval', async (nodes) => {
  const { cluster, reader } = await start(nodes);
  const lives = [await reader.client.layers(['base', 'app']).live('a/b')];
  const watch = async (durationMs: number): Promise<void> => {
    for (let ms = 0; ms < durationMs; ms += 100) {
      await cluster.advanceTime(100);
      expect(Math.max(...lives.map(({ staleMs }) => staleMs))).toBe(0);
    }
  };
  for (const path of 'abcdefgh')
    await watch(700).then(async () => lives.push(await reader.client.config('app').live(path)));
  await watch(PROOF_LASTS_MS);
  reader.sent.length = 0;
  await watch(10 * PROOF_INTERVAL_MS);
  expect(reader.sent.filter((op) => op === 'range' || op === 'leaseInfo')).toEqual(Array(10).fill('leaseInfo'));
});

it('an object that is never at rest shows 0 while it keeps up', async () => {
  const { cluster, reader, config } = await start();
  const apply = async ({ max = 0 }) => void (max && (await new Promise<void>((end) => reader.time.setTimer(300, end))));
  const live = await reader.client.config('app').live<{ max?: number }>('', { apply });
  for (let max = 1; max <= 150; max += 1) {
    await config.set('max', max);
    await cluster.advanceTime(100);
    expect(live.staleMs).toBe(0);
  }
});

it('a response that waited in a buffer is no new proof', async () => {
  const { cluster, reader } = await start();
  const live = await reader.client.config('app').live('');
  await cluster.advanceTime(2 * PROOF_INTERVAL_MS - 100);
  reader.become('silent');
  await cluster.advanceTime(700);
  reader.become('healthy');
  await cluster.advanceTime(0);
  reader.become('frozen');
  await cluster.advanceTime(30_000);
  expect(live.staleMs).toBeGreaterThanOrEqual(30_600);
});

it('the last-known-good file keeps the age of a value that arrived late', async () => {
  const { cluster, reader, config } = await start();
  const lastKnownGoodFile = join(scratchDirectory(), 'app.json');
  await reader.client.config('app').live('', { lastKnownGoodFile });
  await cluster.advanceTime(100);
  reader.become('frozen');
  await config.set('max', 1, { force: true });
  await cluster.advanceTime(30_000);
  reader.become('healthy');
  await Promise.resolve().then(() => reader.become('silent'));
  await cluster.advanceTime(1_100);
  const saved = () => JSON.parse(readFileSync(lastKnownGoodFile, 'utf8'));
  await expect.poll(() => saved().settings).toHaveLength(1);
  expect(Date.now() - Date.parse(saved().savedAt)).toBeGreaterThan(30_000);
});

it('OpenFeature is told at the first evaluation after a pause', async () => {
  const { cluster, reader } = await start();
  vi.useFakeTimers({ toFake: ['setInterval'] });
  const provider = new LatchkeyProvider(reader.client, { namespace: 'app' });
  await provider.initialize().finally(() => vi.useRealTimers());
  const emit = vi.spyOn(provider.events, 'emit');
  for (const condition of ['frozen', 'healthy'] as const) {
    reader.become(condition);
    await cluster.advanceTime(2_000);
    void provider.resolveBooleanEvaluation('checkout', false, {});
  }
  expect(emit.mock.calls.map(([name]) => name)).toEqual([ProviderEvents.Stale, ProviderEvents.Ready]);
});
