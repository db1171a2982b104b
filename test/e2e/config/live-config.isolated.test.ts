import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { IsInt, Min } from 'class-validator';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { SchemaViolationError } from '@latchkey/sdk';
import { createTestCluster } from '@latchkey/testing';
import { scratchDirectory } from '../../support/scratch.js';

const folder = scratchDirectory();

const eventually = (read: () => unknown) => expect.poll(read, { interval: 10 });

class Limits {
  @IsInt()
  @Min(1)
  max!: number;

  burst = 2;
}

describe('live configuration', () => {
  it.each([
    ['a class', Limits],
    ['a Standard Schema', z.object({ max: z.int().min(1), burst: z.int().default(2) })],
  ])('validated by %s keeps the last good value and reports a bad one', async (_, validate) => {
    await using cluster = await createTestCluster({ nodes: 1 });
    const config = (await cluster.connect()).config('app');
    await expect(config.live('limits', { validate })).rejects.toThrow(SchemaViolationError);
    await config.set('limits/max', 5);
    const live = await config.live('limits', { validate });
    const reported = new Promise((resolve) => live.on('error', resolve));
    await config.set('limits/max', 0, { force: true });
    expect(await reported).toMatchObject({ violations: [{ path: '/max' }] });
    await cluster.advanceTime(3_000);
    expect(live.value).toEqual({ max: 5, burst: 2 });
    expect(live.staleMs).toBeGreaterThanOrEqual(3_000);
    await config.set('limits/max', 6);
    await eventually(() => [live.value.max, live.staleMs]).toEqual([6, 0]);
  });

  it('is stale without a majority, starts from its file meanwhile, and catches up', async () => {
    await using cluster = await createTestCluster();
    const lastKnownGoodFile = join(folder, 'cache', 'limits.json');
    const config = (await cluster.connect()).config('app');
    await config.set('limits/max', 5);
    const running = await config.live('limits', { lastKnownGoodFile });
    await eventually(() => running.staleMs).toBe(0);
    await config.set('limits/max', 6);
    await eventually(() => readFileSync(lastKnownGoodFile, 'utf8')).toContain('"value":6');
    const killed = [await cluster.killLeader(), await cluster.killLeader()];
    await cluster.advanceTime(5_000);
    expect(running.staleMs).toBeGreaterThan(2_000);
    running.close();

    const late = await cluster.connect({ waitForCluster: false });
    const live = await late.config('app').live('limits', { lastKnownGoodFile, validate: Limits });
    live.on('error', () => undefined);
    await cluster.advanceTime(20_000);
    expect(live.value.max).toBe(6);
    expect(live.staleMs).toBeGreaterThan(20_000);
    for (const id of killed) await cluster.restart(id);
    await cluster.advanceTime(10_000);
    await late.config('app').set('limits/max', 7);
    await eventually(() => [live.value.max, live.staleMs]).toEqual([7, 0]);
    await eventually(() => readFileSync(lastKnownGoodFile, 'utf8')).toContain('"value":7');
  });

  it('warns of a damaged file, and does not take the file of other settings', async () => {
    await using cluster = await createTestCluster({ nodes: 1 });
    using warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const client = await cluster.connect();
    const options = { lastKnownGoodFile: join(folder, 'damaged.json'), validate: Limits };
    writeFileSync(options.lastKnownGoodFile, '{"format"');
    await client.config('app').set('limits/max', 5);
    expect((await client.config('app').live('limits', options)).value.max).toBe(5);
    await expect(client.config('other').live('limits', options)).rejects.toThrow(SchemaViolationError);
    expect(warned.mock.calls.map(([message]) => message)).toEqual([
      expect.stringContaining('SyntaxError'),
      expect.stringContaining('other namespaces'),
    ]);
  });
});

describe('layers', () => {
  it('say where each value came from, and fall back when an override is deleted', async () => {
    await using cluster = await createTestCluster({ nodes: 1 });
    const client = await cluster.connect();
    await client.config('base').import('limits: {max: 1, min: 0}', { format: 'yaml' });
    await client.config('app').set('limits/max', 3);
    const layers = client.layers(['base', 'production', 'app']);
    expect(await layers.get('limits/max')).toMatchObject({ value: 3, namespace: 'app' });
    const live = await layers.live('limits');
    expect([live.value, live.sourceOf('max'), live.sourceOf('min')]).toEqual([{ max: 3, min: 0 }, 'app', 'base']);
    await using changes = layers.watch();
    await changes.opened;
    await client.config('production').set('limits/max', 2, { force: true });
    await client.config('app').delete('limits/max');
    expect((await changes.next()).value).toMatchObject({ type: 'set', value: 2, previous: 3, namespace: 'production' });
    await eventually(() => live.value).toEqual({ max: 2, min: 0 });
  });

  it('never show a state that did not exist, also across a leader change', async () => {
    await using cluster = await createTestCluster();
    const [writer, reader] = [await cluster.connect(), await cluster.connect()];
    const live = await reader.layers(['base', 'app']).live<{ a?: number; b?: number }>('');
    const leads: number[] = [];
    live.on('change', ({ value }) => leads.push((value.a ?? 0) - (value.b ?? 0)));
    for (let step = 1; step <= 40; step += 1) {
      if (step === 20) await cluster.killLeader();
      await writer.config('base').set('a', step);
      await writer.config('app').set('b', step);
    }
    await eventually(() => live.value).toEqual({ a: 40, b: 40 });
    expect(leads.length).toBeGreaterThan(2);
    expect(leads.filter((lead) => lead !== 0 && lead !== 1)).toEqual([]);
  });
});
