import { setImmediate } from 'node:timers/promises';
import { pack, type PackedChanges } from './large-commit.js';
import { bytesOf, type Change } from './records.js';

/** lmdb-js takes so many in about 15 ms. */
export const MAX_CHANGES_PER_TURN = 32_768;
/** It also copies every value in that turn. */
export const MAX_BYTES_PER_TURN = 16 * 1024 * 1024;
/** Enough that the allocator maps a pack by itself, and so returns its memory. */
const CHANGES_PER_PACK = 4_096;
const BYTES_PER_PACK = 1024 * 1024;
const MAX_SLICE_MS = 30;

/** One of the two is empty. */
export type GatheredChanges = { readonly plain: readonly Change[]; readonly packed: readonly PackedChanges[] };

/** Takes the changes of one transaction in slices, and packs them if they are too many for one turn. */
export async function gather(pages: Iterable<readonly Change[]>): Promise<GatheredChanges> {
  const pause = sharingPause();
  const groups: Change[][] = [];
  const packed: PackedChanges[] = [];
  let open: Change[] = [];
  let [count, byteCount, groupedBytes] = [0, 0, 0];
  const isLarge = (): boolean => count > MAX_CHANGES_PER_TURN || byteCount > MAX_BYTES_PER_TURN;
  const packGroups = async (): Promise<void> => {
    for (const group of groups.splice(0)) {
      packed.push(pack(group));
      await pause();
    }
  };
  for (const page of pages) {
    for (const change of page) open.push(change);
    count += page.length;
    byteCount += bytesOf(page);
    await pause();
    if (open.length < CHANGES_PER_PACK && byteCount - groupedBytes < BYTES_PER_PACK) continue;
    groups.push(open);
    [open, groupedBytes] = [[], byteCount];
    if (isLarge()) await packGroups();
  }
  groups.push(open);
  if (isLarge()) await packGroups();
  return { plain: groups.flat(), packed };
}

/**
 * Yields once the caller has worked half as long as the rest of the last turn took. With one page per turn, large writes would outrun
 * the checkpoint, and the node keeps all of them in memory until it is saved.
 */
function sharingPause(): () => Promise<void> {
  let sliceEndMs = 0;
  return async () => {
    const pausedAtMs = performance.now();
    if (pausedAtMs < sliceEndMs) return;
    await setImmediate();
    const nowMs = performance.now();
    sliceEndMs = nowMs + Math.min((nowMs - pausedAtMs) / 2, MAX_SLICE_MS);
  };
}
