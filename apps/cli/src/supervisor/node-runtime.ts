// The settings of Node and of the allocator that only take effect at the start of a process. In the image,
// tools/with-runtime-settings.sh sets the same ones. Reasons: docs/internals/decisions/0037-runtime-settings.md.
import { spawnSync } from 'node:child_process';

type Variables = Readonly<Record<string, string>>;

const YOUNG_GENERATION = '--max-semi-space-size=8';
/** With this option, V8 sizes the young generation itself, and may refuse to start if it is given a size too. */
const CHOOSES_HEAP_SIZE = /max[-_]heap[-_]size/;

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
  if (loadsPlugin(environment)) return { ...GLIBC_SETTINGS, ...environment };
  const { NODE_OPTIONS = '' } = environment;
  const preloaded = { ...JEMALLOC_SETTINGS, ...environment };
  // The probe leaves out the user's MALLOC_CONF, so that jemalloc reports a mistake in it when the node starts.
  const usesJemalloc = !choosesAllocator(environment) && canRun({ ...environment, ...JEMALLOC_SETTINGS });
  return {
    ...GLIBC_SETTINGS,
    ...(usesJemalloc ? preloaded : environment),
    // Node takes the last value of an option.
    NODE_OPTIONS: CHOOSES_HEAP_SIZE.test(NODE_OPTIONS) ? NODE_OPTIONS : `${YOUNG_GENERATION} ${NODE_OPTIONS}`.trim(),
  };
}

/** The image sets `GLIBC_SETTINGS` for every process, so those values are no choice. */
function choosesAllocator(environment: Variables): boolean {
  return Object.entries(environment).some(
    ([name, value]) => CHOOSES_ALLOCATOR.test(name) && value !== GLIBC_SETTINGS[name],
  );
}

/** A plug-in's native libraries may not work with another allocator, and its workers and child processes would inherit the settings. */
function loadsPlugin({ LATCHKEY_STORAGE = '', LATCHKEY_TRANSPORT = '' }: Variables): boolean {
  return !/^(postgres|embedded|memory|)$/.test(LATCHKEY_STORAGE) || !/^(socketio|)$/.test(LATCHKEY_TRANSPORT);
}

/** The library may be missing, or built for another C library or page size. The loader and jemalloc say so on standard error. */
function canRun(env: Variables): boolean {
  if (process.platform !== 'linux') return false;
  const { status, stderr } = spawnSync(process.execPath, ['--version'], { env, timeout: PROBE_TIMEOUT_MS });
  return status === 0 && stderr.length === 0;
}
