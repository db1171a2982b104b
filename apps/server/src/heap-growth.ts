// All V8 tuning of a node. Flags apply to the whole process, so only a node with a process of its own may load this file.
import { executionAsyncResource } from 'node:async_hooks';
import { spawnSync } from 'node:child_process';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const LARGE_HEAP_BYTES = 256 * 1024 * 1024;
const CHECK_INTERVAL_MS = 1_000;
/** A starting node without data stays below this, with its buffers. */
const RESTORING_HEAP_BYTES = 80 * 1024 * 1024;
const START_CHECK_INTERVAL_MS = 100;
/** V8 starts an incremental collection when array buffers have grown by 64 MiB. Pages that are never touched cost nothing. */
const TRIGGER_BYTES = 65 * 1024 * 1024;
/** The first collection finds the sparse pages, and the second empties them. */
const COLLECTIONS = 2;
const COLLECTION_MS = 2_000;
const LOAD_CHECK_INTERVAL_MS = 200;
const BUSY_UTILIZATION = 0.5;

const NODE_VERSION: number = Number.parseInt(process.versions.node, 10);
/** Raise it once heap-growth.test.ts passes on a newer one. */
const NEWEST_TESTED_NODE_VERSION = 26;

/** V8 prints an error for a flag that it lacks. Listing its flags slows the start, so only an untested version is asked. */
const listedFlags: string | null =
  NODE_VERSION > NEWEST_TESTED_NODE_VERSION ? String(spawnSync(process.execPath, ['--v8-options']).stdout) : null;
const keptTicks: object[] = [];

export type StartedNode = { readonly isReady: boolean };

/** Runs the start of a node, and tunes V8 for it and for what follows. */
export async function startTuned(start: () => Promise<StartedNode>): Promise<void> {
  // A collection that finds no tick object frees their hidden class, and `nextTick` is several times slower from then on.
  process.nextTick(() => keptTicks.push(executionAsyncResource()));
  const node = await startInSmallHeap(start);
  restrainHeap();
  compileEarly(node);
}

/**
 * Returns garbage to the system. An idle process allocates too little to start a collection, and `gc()` would mark the whole heap in one
 * pause. From Node 22 on, V8 keeps the freed pages unless it optimizes for size. Compacting a large heap would lengthen the pause.
 */
export async function shrinkHeap(): Promise<void> {
  setFlag('optimize-for-size', true);
  for (let count = 0; count < COLLECTIONS; count += 1) {
    setFlag('compact', !isHeapLarge());
    await setTimeout(COLLECTION_MS, new ArrayBuffer(TRIGGER_BYTES).byteLength, { ref: false });
  }
  setFlag('compact', true);
  setFlag('optimize-for-size', false);
}

/**
 * Loading the libraries leaves some 20 MB of garbage that an idle node would keep, unless V8 optimizes for size meanwhile.
 * That ends early if there is much state to restore, which it would slow down by a third.
 */
function startInSmallHeap(start: () => Promise<StartedNode>): Promise<StartedNode> {
  const end = (): void => {
    clearInterval(timer);
    setFlag('optimize-for-size', false);
  };
  const timer = setInterval(() => {
    // The log is loaded first, into buffers.
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    if (heapBytes + bufferBytes >= RESTORING_HEAP_BYTES) end();
  }, START_CHECK_INTERVAL_MS).unref();
  setFlag('optimize-for-size', true);
  return start().finally(end);
}

/**
 * V8 lets garbage grow to three times the live heap, or up to its limit, which leaves a full node no memory for its child processes.
 * A small heap may grow more than a large one, because it would otherwise be collected all the time.
 */
function restrainHeap(): void {
  if (process.execArgv.some((flag) => /^--heap.growing.percent\b/.test(flag))) return;
  setFlag('heap-growing-percent', 50);
  const timer = setInterval(() => {
    if (!isHeapLarge()) return;
    setFlag('heap-growing-percent', 25);
    clearInterval(timer);
  }, CHECK_INTERVAL_MS).unref();
}

/**
 * V8 waits for 400 calls before Maglev compiles a function, and 500 after each new type that it meets: minutes, at a few locks per
 * second. A node that replays its log or is busy gets there by itself, and has no CPU to spare for the extra compiling (decision 21).
 */
function compileEarly(node: StartedNode): void {
  // Earlier versions do not use Maglev.
  if (NODE_VERSION < 24) return;
  let wasQuiet = false;
  let previous = performance.eventLoopUtilization();
  setInterval(() => {
    const isQuiet = node.isReady && performance.eventLoopUtilization(previous).utilization < BUSY_UTILIZATION;
    previous = performance.eventLoopUtilization();
    if (isQuiet === wasQuiet) return;
    wasQuiet = isQuiet;
    setFlag('invocation-count-for-maglev', isQuiet ? 20 : 400);
    setFlag('minimum-invocations-after-ic-update', isQuiet ? 10 : 500);
  }, LOAD_CHECK_INTERVAL_MS).unref();
}

function isHeapLarge(): boolean {
  return getHeapStatistics().used_heap_size >= LARGE_HEAP_BYTES;
}

function setFlag(name: string, value: boolean | number): void {
  if (listedFlags?.includes(`  --${name} (`) === false) return;
  setFlagsFromString(typeof value === 'number' ? `--${name}=${value}` : `--${value ? '' : 'no-'}${name}`);
}
