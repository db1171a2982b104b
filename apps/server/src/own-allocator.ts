/** As set by the CLI and the image. */
const JEMALLOC_SETTINGS: Readonly<Record<string, string>> = {
  LD_PRELOAD: 'libjemalloc.so.2',
  MALLOC_CONF: 'background_thread:true,narenas:1,dirty_decay_ms:1000',
};

/**
 * Keeps the node's allocator, which has read its settings by now, out of child processes. Its background thread would
 * break a plug-in's tools that must have only one thread, such as `unshare --user`. A user's own choice is passed on.
 */
export function keepAllocatorFromChildren(environment: NodeJS.ProcessEnv): void {
  if (Object.entries(JEMALLOC_SETTINGS).some(([name, value]) => environment[name] !== value)) return;
  for (const name of Object.keys(JEMALLOC_SETTINGS)) delete environment[name];
}
