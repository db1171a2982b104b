import { setTimeout } from 'node:timers/promises';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const LARGE_HEAP_BYTES = 256 * 1024 * 1024;
const CHECK_INTERVAL_MS = 1_000;
/** A starting node without data stays below this. */
const RESTORING_HEAP_BYTES = 80 * 1024 * 1024;
const START_CHECK_INTERVAL_MS = 100;
/** The engine starts an incremental collection when array buffers have grown by 64 MiB. Pages that are never touched cost nothing. */
const TRIGGER_BYTES = 65 * 1024 * 1024;
/** The first collection finds the sparse pages, and the second empties them. */
const COLLECTIONS = 2;
const COLLECTION_MS = 2_000;

const isHeapLarge = (): boolean => getHeapStatistics().used_heap_size >= LARGE_HEAP_BYTES;

/**
 * Loading the libraries leaves some 20 MB of garbage that an idle node would keep for ever, unless the engine optimizes for size
 * meanwhile. That ends early if there is much state to restore, which it would slow down by a third.
 */
export async function startInSmallHeap(start: () => Promise<void>): Promise<void> {
  const end = (): void => {
    clearInterval(timer);
    setFlagsFromString('--no-optimize-for-size');
  };
  const timer = setInterval(() => {
    if (getHeapStatistics().used_heap_size >= RESTORING_HEAP_BYTES) end();
  }, START_CHECK_INTERVAL_MS).unref();
  setFlagsFromString('--optimize-for-size');
  await start().finally(end);
}

/**
 * The engine lets garbage fill the heap up to its limit, which leaves a full node no memory for its child processes. A small heap keeps
 * the default, under which it is collected less often.
 */
export function restrainLargeHeap(): void {
  const timer = setInterval(() => {
    if (!isHeapLarge()) return;
    setFlagsFromString('--heap-growing-percent=25');
    clearInterval(timer);
  }, CHECK_INTERVAL_MS).unref();
}

/**
 * An idle process allocates too little to start a collection, and would keep its garbage. `gc()` is no alternative: it marks the whole heap
 * in one pause. A large heap is collected but not compacted, which would take too long as well.
 */
export async function shrinkHeap(): Promise<void> {
  if (!isHeapLarge()) setFlagsFromString('--optimize-for-size');
  for (let count = 0; count < COLLECTIONS; count += 1)
    await setTimeout(COLLECTION_MS, new ArrayBuffer(TRIGGER_BYTES).byteLength, { ref: false });
  setFlagsFromString('--no-optimize-for-size');
}
