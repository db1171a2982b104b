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
/** During a load, a heap may grow to five times its size between collections, within this share of its limit. */
const LOADING_GROWTH_PERCENT = 400;
const LOADING_SHARE_OF_LIMIT = 0.25;
/** The usual growth may be as large. */
const MIN_LOADING_GROWTH_PERCENT = 100;
/** A node without a quorum never gets ready. */
const MAX_LOAD_MS = 300_000;
const QUIET_UTILIZATION = 0.1;
const QUIET_INTERVAL_MS = 5_000;

const NODE_VERSION: number = Number.parseInt(process.versions.node, 10);
/** Raise it once heap-growth.isolated.release.test.ts passes on a newer one. */
const NEWEST_TESTED_NODE_VERSION = 26;

/** V8 prints an error for a flag that it lacks. Listing its flags slows the start, so only an untested version is asked. */
const listedFlags: string | null =
  NODE_VERSION > NEWEST_TESTED_NODE_VERSION ? String(spawnSync(process.execPath, ['--v8-options']).stdout) : null;
const keptTicks: object[] = [];
const isGrowthChosen: boolean = process.execArgv.some((flag) => /^--heap.growing.percent\b/.test(flag));
/** The growth of the heap outside of a load. 0 leaves it to V8. */
let usualGrowthPercent = 0;
const loads = new Set<Promise<unknown>>();
const containerBytes: number = process.constrainedMemory() || Infinity;

export type StartedNode = { readonly isReady: boolean };

/** Runs the start of a node, and tunes V8 for it and for what follows. */
export async function startTuned(start: () => Promise<StartedNode>): Promise<void> {
  // A collection that finds no tick object frees their hidden class, and `nextTick` is several times slower from then on.
  process.nextTick(() => keptTicks.push(executionAsyncResource()));
  const starting = start();
  growHeapDuring(starting.then(untilReady), RESTORING_HEAP_BYTES);
  await starting;
  restrainHeap();
}

/**
 * Nearly all that a load allocates stays alive, so a full collection would mark it and free little.
 * @param minBytes nothing changes until the heap and its buffers have reached this size
 */
export function growHeapDuring(load: Promise<unknown>, minBytes = 0): void {
  // A new standby may be shrinking its heap, which would slow its takeover by a third.
  setFlag('optimize-for-size', false);
  const timer = setInterval(() => {
    if (!isGrowthChosen && loadedBytes() >= minBytes) loads.add(load);
    if (loads.has(load)) setGrowth();
  }, START_CHECK_INTERVAL_MS).unref();
  const end = (): void => {
    clearInterval(timer);
    if (loads.delete(load)) setGrowth();
  };
  void load.then(end, end);
}

/**
 * Returns garbage to the system. An idle process allocates too little to start a collection, and `gc()` would mark the whole heap in one
 * pause. V8 keeps the freed pages unless it optimizes for size.
 */
export async function shrinkHeap(): Promise<void> {
  setFlag('optimize-for-size', true);
  for (let count = 0; count < COLLECTIONS; count += 1) {
    await setTimeout(COLLECTION_MS, new ArrayBuffer(TRIGGER_BYTES).byteLength, { ref: false });
  }
  setFlag('optimize-for-size', false);
}

/**
 * Loading the libraries leaves some 15 MB of garbage that an idle node would keep. Collecting it during the start would delay that,
 * and beside much data it is not worth two collections.
 */
export async function shrinkHeapOnceQuiet(intervalMs = QUIET_INTERVAL_MS): Promise<void> {
  for (;;) {
    const before = performance.eventLoopUtilization();
    await setTimeout(intervalMs, null, { ref: false });
    if (loadedBytes() >= RESTORING_HEAP_BYTES) return;
    if (performance.eventLoopUtilization(before).utilization < QUIET_UTILIZATION) return shrinkHeap();
  }
}

/** A node with peers loads its checkpoint after its start, and every node replays its log then. */
async function untilReady(node: StartedNode): Promise<void> {
  for (let waitedMs = 0; !node.isReady && waitedMs < MAX_LOAD_MS; waitedMs += START_CHECK_INTERVAL_MS)
    await setTimeout(START_CHECK_INTERVAL_MS, null, { ref: false });
}

/**
 * V8 lets garbage grow to three times the live heap, or up to its limit, which leaves a full node no memory for its child processes.
 * A small heap may grow more than a large one, because it would otherwise be collected all the time.
 */
function restrainHeap(): void {
  if (isGrowthChosen) return;
  usualGrowthPercent = 50;
  setGrowth();
  const timer = setInterval(() => {
    if (getHeapStatistics().used_heap_size < LARGE_HEAP_BYTES) return;
    usualGrowthPercent = 25;
    setGrowth();
    clearInterval(timer);
  }, CHECK_INTERVAL_MS).unref();
}

function setGrowth(): void {
  const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics();
  const roomPercent = Math.floor(
    100 * ((LOADING_SHARE_OF_LIMIT * Math.min(limitBytes, containerBytes)) / usedBytes - 1),
  );
  const isLoose = loads.size > 0 && roomPercent >= MIN_LOADING_GROWTH_PERCENT;
  setFlag('heap-growing-percent', isLoose ? Math.min(roomPercent, LOADING_GROWTH_PERCENT) : usualGrowthPercent);
}

/** The log is loaded first, into buffers. */
function loadedBytes(): number {
  const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
  return heapBytes + bufferBytes;
}

function setFlag(name: string, value: boolean | number): void {
  if (listedFlags?.includes(`  --${name} (`) === false) return;
  setFlagsFromString(typeof value === 'number' ? `--${name}=${value}` : `--${value ? '' : 'no-'}${name}`);
}
