import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { packValues, type JobName } from '@latchkey/config/jobs';
import { ForkedConfigJobs } from './forked-config-jobs.js';
import { ForkedProcess } from './job-process.js';

const MIB = 2 ** 20;
const DONE = { type: 'done', output: 'x' };

/** Processes whose jobs end when the test says so. A job's input is its label. */
function scheduler(residentMib: number) {
  const running = new Map();
  const heaps = new Set<{ heapMib: number }>();
  const startProcess = (heapMib: number) => {
    const heap = { heapMib };
    heaps.add(heap);
    return {
      get isAlive() {
        return heaps.has(heap);
      },
      run: ({ input }: { input: string }) => new Promise((resolve) => running.set(input, { heap, resolve })),
      end: () => heaps.delete(heap),
    } as never;
  };
  const jobs = new ForkedConfigJobs({ quotaBytes: 256 * MIB, residentBytes: () => residentMib * MIB, startProcess });
  onTestFinished(() => jobs.onApplicationShutdown());
  return {
    run: (name: JobName, label: string, { group = 'app', isLarge = false } = {}) =>
      jobs.run({ name, group, isLarge, input: () => label as never }),
    async running() {
      await nextTurn();
      return Object.fromEntries([...running].map(([label, { heap }]) => [label, heap.heapMib]));
    },
    async end(label: string, reply: { type: string } = DONE) {
      await nextTurn();
      const { heap, resolve } = running.get(label);
      running.delete(label);
      if (reply.type === 'outOfMemory') heaps.delete(heap);
      resolve(reply);
    },
  };
}

describe('the scheduling of jobs', () => {
  it('runs exports, small imports and schemas beside large imports', async () => {
    const jobs = scheduler(150);
    for (let count = 0; count < 14; count += 1) void jobs.run('importSettings', `large${count}`, { isLarge: true });
    void jobs.run('exportSettings', 'export', { isLarge: true });
    void jobs.run('importSettings', 'small');
    void jobs.run('checkSchema', 'schema');
    expect(await jobs.running()).toEqual({ large0: 128, large1: 128, export: 128, small: 64 });
    await jobs.end('small');
    expect(await jobs.running()).toHaveProperty('schema');
  });

  it('runs one slow job at a time on a full node, in turns, and quick ones beside it', async () => {
    const jobs = scheduler(700);
    for (const label of ['first', 'second']) void jobs.run('importSettings', label, { isLarge: true });
    void jobs.run('exportSettings', 'large', { isLarge: true });
    void jobs.run('exportSettings', 'small');
    expect(await jobs.running()).toEqual({ first: 128, small: 64 });
    await jobs.end('first');
    expect(await jobs.running()).toEqual({ large: 128, small: 64 });
  });

  it('moves a slow schema out of the way, and serves another before its further values', async () => {
    const jobs = scheduler(150);
    for (const label of ['slow1', 'slow2']) void jobs.run('validateValues', label, { group: 'slow' });
    void jobs.run('validateValues', 'other', { group: 'other' });
    await jobs.end('slow1', { type: 'timedOut' });
    expect(await jobs.running()).toEqual({ slow1: 128, other: 64 });
  });

  it.each([
    [150, 512],
    [550, 202],
    [700, 128],
  ])('on a node of %i MiB gives a job up to %i MiB, then names that limit', async (residentMib, heapMib) => {
    const jobs = scheduler(residentMib);
    const result = jobs.run('importSettings', 'file', { isLarge: true });
    while ('file' in (await jobs.running())) await jobs.end('file', { type: 'outOfMemory' });
    expect(await result).toEqual({ type: 'exceeded', limit: `${heapMib} MiB of memory` });
  });

  it('names the time limit, and does not try again', async () => {
    const jobs = scheduler(150);
    const result = jobs.run('exportSettings', 'file', { isLarge: true });
    await jobs.end('file', { type: 'timedOut' });
    expect(await result).toEqual({ type: 'exceeded', limit: '30 s' });
  });
});

describe('the bundled process', () => {
  const WORKER = new URL('../../../../dist/server/bundle/config/config-jobs.worker.js', import.meta.url);
  const started = (heapMib: number) => {
    const child = new ForkedProcess(heapMib, WORKER);
    onTestFinished(() => child.end());
    return child;
  };
  const validate = (child: ForkedProcess, schema: unknown, limitMs: number) =>
    child.run({
      name: 'validateValues',
      input: { schema: JSON.stringify(schema), values: packValues([Buffer.from('1')]) },
      limitMs,
    });

  it('interrupts a job at its time limit, and then takes the next', async () => {
    const child = started(64);
    const slow = {
      anyOf: Array.from({ length: 100 }, (_, n) => ({ pattern: `(?i)${n}${'[B-\\u{1E942}]'.repeat(38)}` })),
    };
    expect(await validate(child, slow, 20)).toEqual({ type: 'timedOut' });
    expect(await validate(child, { type: 'string' }, 30_000)).toMatchObject({ output: [{ rule: 'type' }] });
  });

  it('reports a full heap, and asks for a retry if it is ended in another way', async () => {
    const huge = {
      properties: {
        ['x'.repeat(30_000)]: { allOf: Array.from({ length: 490 }, () => ({ type: 'string', minLength: 1 })) },
      },
    };
    expect(await validate(started(24), huge, 30_000)).toEqual({ type: 'outOfMemory' });
    const child = started(64);
    const reply = validate(child, true, 30_000);
    child.end();
    await expect(reply).rejects.toMatchObject({ body: { code: 'OVERLOADED' } });
  });
});
