// The settings of Node and of the allocator that only take effect at the start of a process. The Dockerfile, the Compose file and
// the chart set the same ones. Reasons: docs/internals/decisions/0037-runtime-settings.md.
import { spawnSync } from 'node:child_process';

type Variables = Readonly<Record<string, string>>;

export const NODE_OPTIONS = '--max-semi-space-size=8';

export const JEMALLOC_SETTINGS: Variables = {
  LD_PRELOAD: 'libjemalloc.so.2',
  MALLOC_CONF: 'background_thread:true,narenas:1,dirty_decay_ms:1000',
};

/** Once a large buffer has been freed, glibc serves later ones from a heap that it rarely returns. Fixed thresholds prevent that. */
export const GLIBC_SETTINGS: Variables = {
  MALLOC_MMAP_THRESHOLD_: '131072',
  MALLOC_TRIM_THRESHOLD_: '8388608',
};

/** A user who has preloaded a library or tuned glibc's allocator has chosen an allocator. */
const CHOOSES_ALLOCATOR = /^(LD_PRELOAD|GLIBC_TUNABLES|MALLOC_(?!CONF$)\w+)$/;
const PROBE_TIMEOUT_MS = 5_000;

/** Adds the runtime settings to the environment of a node. What the environment already sets wins. */
export function withRuntimeSettings(environment: Variables): Variables {
  const preloaded = { ...JEMALLOC_SETTINGS, ...environment };
  const usesJemalloc = !Object.keys(environment).some((name) => CHOOSES_ALLOCATOR.test(name)) && canRun(preloaded);
  return {
    ...GLIBC_SETTINGS,
    ...(usesJemalloc ? preloaded : environment),
    // Node takes the last value of an option.
    NODE_OPTIONS: `${NODE_OPTIONS} ${environment['NODE_OPTIONS'] ?? ''}`.trim(),
  };
}

/** The library may be missing, or built for another C library or page size. The loader and jemalloc say so on standard error. */
function canRun(env: Variables): boolean {
  if (process.platform !== 'linux') return false;
  const { status, stderr } = spawnSync(process.execPath, ['--version'], { env, timeout: PROBE_TIMEOUT_MS });
  return status === 0 && stderr.length === 0;
}
