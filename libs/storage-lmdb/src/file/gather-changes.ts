import type { Steps } from '@latchkey/scheduler';
import { pack, type PackedChanges } from './large-commit.js';
import { bytesOf, type Change } from './records.js';

/** lmdb-js takes so many in about 15 ms. */
export const MAX_INLINE_CHANGES = 32_768;
/** It also copies every value in that step. */
export const MAX_INLINE_BYTES = 16 * 1024 * 1024;
/** Enough that the allocator maps a pack by itself, and so returns its memory. */
const CHANGES_PER_PACK = 4_096;
const BYTES_PER_PACK = 1024 * 1024;

/** One of the two is empty. */
export type GatheredChanges = { readonly plain: readonly Change[]; readonly packed: readonly PackedChanges[] };

/** Takes the changes of one transaction page by page, and packs them for a thread if they are too many for one step. */
export function* gather(pages: Iterable<readonly Change[]>): Steps<GatheredChanges> {
  const groups: Change[][] = [];
  const packed: PackedChanges[] = [];
  let open: Change[] = [];
  let [count, byteCount, groupedBytes] = [0, 0, 0];
  const isLarge = (): boolean => count > MAX_INLINE_CHANGES || byteCount > MAX_INLINE_BYTES;
  function* packGroups(): Steps {
    for (const group of groups.splice(0)) {
      packed.push(pack(group));
      yield;
    }
  }
  for (const page of pages) {
    for (const change of page) open.push(change);
    count += page.length;
    byteCount += bytesOf(page);
    yield;
    if (open.length < CHANGES_PER_PACK && byteCount - groupedBytes < BYTES_PER_PACK) continue;
    groups.push(open);
    [open, groupedBytes] = [[], byteCount];
    if (isLarge()) yield* packGroups();
  }
  groups.push(open);
  if (isLarge()) yield* packGroups();
  return { plain: groups.flat(), packed };
}
