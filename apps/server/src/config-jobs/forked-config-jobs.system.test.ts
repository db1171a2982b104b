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
      run: ({ input }: { input: string }) =>
        new Promise((resolve, reject) => running.set(input, { heap, resolve, reject })),
      end: () => heaps.delete(heap),
    } as never;
  };
  const node = { residentMib, warnings: [] as unknown[] };
  const jobs = new ForkedConfigJobs({
    quotaBytes: 256 * MIB,
    logger: { warn: (_message, details) => void node.warnings.push(details) },
    residentBytes: () => node.residentMib * MIB,
    startProcess,
  });
  onTestFinished(() => jobs.onApplicationShutdown());
  return {
    node,
    heaps,
    run: (name: JobName, label: string, options: { schemaPrefix?: string; isLarge?: boolean } = {}) =>
      jobs.run({ name, ...options, input: () => label as never }),
    async running() {
      await nextTurn();
      return Object.fromEntries([...running].map(([label, { heap }]) => [label, heap.heapMib]));
    },
    async end(label: string, reply: { type: string } | Error = DONE) {
      await nextTurn();
      const { heap, resolve, reject } = running.get(label);
      running.delete(label);
      if (reply instanceof Error || reply.type === 'outOfMemory') heaps.delete(heap);
      (reply instanceof Error ? reject : resolve)(reply);
    },
  };
}

describe('the scheduling of jobs', () => {
  it('runs large jobs one at a time in order, and quick ones beside them', async () => {
    const jobs = scheduler(700);
    for (const label of ['first', 'second']) void jobs.run('importSettings', label, { isLarge: true });
    void jobs.run('exportSettings', 'small');
    void jobs.run('checkSchema', 'schema', { schemaPrefix: 'app' });
    expect(await jobs.running()).toEqual({ first: 128, small: 64 });
    await jobs.end('first');
    await jobs.end('small');
    expect(await jobs.running()).toEqual({ second: 128, schema: 64 });
  });

  it.each(['timedOut', 'outOfMemory'])('moves all values of a schema out of the way after %s', async (type) => {
    const jobs = scheduler(150);
    for (const label of ['slow1', 'slow2']) void jobs.run('validateValues', label, { schemaPrefix: 'slow' });
    void jobs.run('validateValues', 'other', { schemaPrefix: 'other' });
    await jobs.end('slow1', { type });
    expect(await jobs.running()).toEqual({ slow1: 512, other: 64 });
  });

  it('uses the schema that the slow process has compiled, unless another job occupies it', async () => {
    const jobs = scheduler(150);
    void jobs.run('checkSchema', 'schema', { schemaPrefix: 'app', isLarge: true });
    await jobs.end('schema');
    await jobs.running();
    void jobs.run('validateValues', 'first', { schemaPrefix: 'app' });
    expect(await jobs.running()).toEqual({ first: 512 });
    await jobs.end('first');
    await jobs.running();
    void jobs.run('importSettings', 'file', { isLarge: true });
    void jobs.run('validateValues', 'second', { schemaPrefix: 'app' });
    expect(await jobs.running()).toEqual({ file: 512, second: 64 });
  });

  it('replaces the slow process when the node has grown, and after a failure', async () => {
    const jobs = scheduler(150);
    const [, failed] = ['first', 'second', 'third'].map((label) =>
      jobs.run('importSettings', label, { isLarge: true }),
    );
    expect(await jobs.running()).toEqual({ first: 512 });
    jobs.node.residentMib = 700;
    await jobs.end('first');
    expect(await jobs.running()).toEqual({ second: 128 });
    await jobs.end('second', new Error('killed'));
    await expect(failed).rejects.toThrow('killed');
    expect(await jobs.running()).toEqual({ third: 128 });
    expect(jobs.heaps.size).toBe(1);
    expect(jobs.node.warnings).toEqual([{ job: 'importSettings', error: 'Error: killed' }]);
  });

  it.each([
    [150, 512],
    [550, 202],
    [700, 128],
  ])('on a node of %i MiB gives a job up to %i MiB, then names that limit', async (residentMib, heapMib) => {
    const jobs = scheduler(residentMib);
    const result = jobs.run('importSettings', 'file', { isLarge: true });
    await jobs.end('file', { type: 'outOfMemory' });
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
  const WORKER = new URL('../../../../dist/server/bundle/config-jobs/config-jobs.worker.js', import.meta.url);
  const started = (heapMib: number) => {
    const child = new ForkedProcess(heapMib, WORKER);
    onTestFinished(() => child.end());
    return child;
  };
  const validate = (child: ForkedProcess, schema: unknown, limitMs: number) =>
    child.run({
      name: 'validateValues',
      input: { schema: JSON.stringify(schema), prefix: '', keys: ['a'], values: packValues([Buffer.from('1')]) },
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
