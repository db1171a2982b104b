/**
 * Once a large buffer has been freed, glibc serves later ones from a heap that it rarely returns, which costs a node with a full quota of
 * large values about 250 MiB. A fixed threshold prevents that, but only from the environment; the Dockerfile sets the same. Fixing it also
 * fixes the threshold for shrinking the heap, whose default would then be crossed by every few reads from a socket.
 */
export const ALLOCATOR_SETTINGS: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: '131072',
  MALLOC_TRIM_THRESHOLD_: '8388608',
};
