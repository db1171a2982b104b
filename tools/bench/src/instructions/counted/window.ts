import { execFileSync } from 'node:child_process';
import type { HeapProfiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { getPriority } from 'node:os';
import { GCProfiler, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { addCost, functionName, type Costs } from '../costs.js';

const SAMPLE_BYTES = 256;
const LONG_SAMPLE_BYTES = 16_384;
/** The end of sampling forces a full collection, which discards optimized code. */
const RUNS_BEFORE_SAMPLING = 4;

export type Window = {
  readonly name: string;
  readonly operations: number;
  /** Runs just before the count begins. */
  readonly prepare: () => Promise<unknown>;
  readonly run: () => Promise<unknown>;
};

/** What the counted process knows of a window. Callgrind has the instructions. */
export type WindowReport = Pick<Window, 'name' | 'operations'> & { readonly bytes: number; readonly allocators: Costs };

/**
 * Warm the code up first. A program runs twice: under Callgrind, which dumps its counters around each window, and
 * without it, to print the reports as JSON.
 * @param isLong the windows allocate too much to avoid collections, so these and the compiler are counted too
 */
export async function countWindows(windows: readonly Window[], { isLong = false } = {}): Promise<void> {
  const isUnderCallgrind = process.env['CALLGRIND'] === 'true';
  // One late compilation would cost as much as a hundred operations.
  if (!isLong) setFlagsFromString('--no-turbofan');
  // A full collection would discard optimized code.
  globalThis.gc?.({ type: 'minor' });
  if (isUnderCallgrind) execFileSync('vgdb', [`--pid=${process.pid}`, 'instrumentation', 'on'], { stdio: 'pipe' });
  const bytes: number[] = [];
  for (const window of windows) bytes.push(await count(window, isLong));
  if (isUnderCallgrind) process.exit();
  setFlagsFromString('--turbofan');
  const reports: WindowReport[] = [];
  for (const [at, { name, operations, run }] of windows.entries()) {
    for (let left = isLong ? 0 : RUNS_BEFORE_SAMPLING; left > 0; left -= 1) await run();
    const allocators = await allocatorsOf(run, isLong ? LONG_SAMPLE_BYTES : SAMPLE_BYTES);
    reports.push({ name, operations, bytes: bytes[at] ?? 0, allocators });
  }
  process.stdout.write(JSON.stringify(reports), () => process.exit());
}

/** Returns the bytes that were allocated on the heap. */
async function count({ name, prepare, run }: Window, mayCollect: boolean): Promise<number> {
  await prepare();
  const collections = new GCProfiler();
  collections.start();
  const before = getHeapStatistics().used_heap_size;
  // Callgrind dumps its counters before this call, which nothing else makes.
  getPriority();
  await run();
  getPriority();
  const bytes = getHeapStatistics().used_heap_size - before;
  const { statistics } = collections.stop();
  if (statistics.length > 0 && !mayCollect) throw new Error(`a garbage collection ran during "${name}"`);
  return statistics.reduce(
    (sum, { beforeGC, afterGC }) => sum + beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
    bytes,
  );
}

async function allocatorsOf(run: Window['run'], samplingInterval: number): Promise<Costs> {
  const session = new Session();
  session.connect();
  const options = { samplingInterval, includeObjectsCollectedByMinorGC: true };
  await session.post('HeapProfiler.startSampling', { ...options, includeObjectsCollectedByMajorGC: true } as object);
  await run();
  const { profile } = await session.post('HeapProfiler.stopSampling');
  session.disconnect();
  const costs: Costs = {};
  const visit = ({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode, caller: string): void => {
    // What a built-in function allocates belongs to its caller.
    const name = callFrame.url === '' ? caller : functionName(callFrame.functionName, callFrame.url);
    addCost(costs, name, selfSize);
    for (const child of children) visit(child, name);
  };
  visit(profile.head, '(engine)');
  return costs;
}
