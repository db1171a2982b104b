import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export function collectWholeHeap(): void {
  setFlagsFromString('--expose-gc');
  // The flag gives this function to contexts that are made after it was set.
  const collect = runInNewContext('gc') as () => void;
  collect();
}

/** The memory that `work` leaves behind. The caller must use its subject afterwards, or that may be collected. */
export function heapGrowthBytes(work: () => void): number {
  collectWholeHeap();
  const before = getHeapStatistics().used_heap_size;
  work();
  collectWholeHeap();
  return getHeapStatistics().used_heap_size - before;
}

export const bytesOfOldObjects = (): number =>
  getHeapSpaceStatistics().find(({ space_name: name }) => name === 'old_space')?.space_used_size ?? Number.NaN;
