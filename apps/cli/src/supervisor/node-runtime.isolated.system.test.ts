import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { GLIBC_SETTINGS, JEMALLOC_SETTINGS } from './node-runtime.js';
import { ServerProcess } from './server-process.js';

const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import { getHeapStatistics } from 'node:v8';
  console.log(JSON.stringify({
    heapLimitMib: getHeapStatistics().heap_size_limit / 2 ** 20,
    hasJemalloc: readFileSync('/proc/self/maps', 'utf8').includes('libjemalloc'),
    env: process.env,
  }));`;

function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-runtime-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

type Variables = Record<string, string>;

const pathOf = (path: string) => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

async function startWithCli(entry: string, environment: Variables) {
  const printed = { stdout: '', stderr: '' };
  const keep = (stream: keyof typeof printed) => (chunk: Uint8Array) =>
    void (printed[stream] += Buffer.from(chunk).toString());
  await ServerProcess.start(entry, environment, { stdout: keep('stdout'), stderr: keep('stderr') }).exited;
  await expect.poll(() => printed.stdout).toContain('\n');
  return printed;
}

async function startInImage(entry: string, environment: Variables) {
  const env = { PATH: process.env['PATH'], ...environment };
  return spawnSync('sh', [pathOf('tools/with-runtime-settings.sh'), process.execPath, entry], {
    env,
    encoding: 'utf8',
  });
}

describe.each([
  ['the CLI', startWithCli],
  ['the image', startInImage],
])('the runtime of a node from %s', { tags: ['linux'] }, (_, start) => {
  /** What a node that starts with this environment finds. It must print no warning. */
  async function runtimeOf(environment: Variables) {
    const entry = join(temporaryFolder(), 'main.mjs');
    writeFileSync(entry, PROGRAM);
    const { stdout, stderr } = await start(entry, environment);
    expect(stderr).toBe('');
    return JSON.parse(stdout);
  }

  // V8's limit is the old generation and three semi-spaces.
  it.each([
    ['--max-old-space-size=100', 100 + 3 * 8],
    ['--max-old-space-size=100 --max-semi-space-size=32', 100 + 3 * 32],
  ])('has a small young generation, unless the user chooses another: %s', async (options, heapLimitMib) => {
    expect(await runtimeOf({ NODE_OPTIONS: options })).toMatchObject({ heapLimitMib });
  });

  it("uses jemalloc, with the user's own options if there are any", { tags: ['jemalloc'] }, async () => {
    expect(await runtimeOf({})).toMatchObject({ hasJemalloc: true, env: JEMALLOC_SETTINGS });
    const env = { MALLOC_CONF: 'narenas:2' };
    expect(await runtimeOf(env)).toMatchObject({ hasJemalloc: true, env });
  });

  it("uses jemalloc with the image's own variables", { tags: ['jemalloc'] }, async () => {
    expect(await runtimeOf(GLIBC_SETTINGS)).toMatchObject({ hasJemalloc: true });
  });

  it.each<Record<string, string>>([{ LD_PRELOAD: '' }, { MALLOC_ARENA_MAX: '2' }, { MALLOC_TRIM_THRESHOLD_: '1' }])(
    "keeps glibc's allocator for a user who sets %j",
    async (env) => {
      expect(await runtimeOf(env)).toMatchObject({ hasJemalloc: false, env: { ...GLIBC_SETTINGS, ...env } });
    },
  );

  it('lets jemalloc report a mistake in its options', { tags: ['jemalloc'] }, async () => {
    const entry = join(temporaryFolder(), 'main.mjs');
    writeFileSync(entry, PROGRAM);
    const printed = await start(entry, { MALLOC_CONF: 'narena:2' });
    await expect.poll(() => printed.stderr).toContain('Invalid conf pair: narena:2');
  });

  it('does without a jemalloc that cannot be loaded, silently', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'libjemalloc.so.2'), 'not a library');
    const { hasJemalloc, env } = await runtimeOf({ LD_LIBRARY_PATH: folder });
    expect([hasJemalloc, env.LD_PRELOAD]).toEqual([false, undefined]);
    expect(env).toMatchObject(GLIBC_SETTINGS);
  });

  it.each<Variables>([
    { LATCHKEY_STORAGE: './store.js' },
    { LATCHKEY_STORAGE: 'memory', LATCHKEY_TRANSPORT: 'my-transport' },
  ])("has only glibc's thresholds for a plug-in: %j", async (plugin) => {
    const { env } = await runtimeOf(plugin);
    const settings = Object.entries(env).filter(([name]) => /^(NODE_OPTIONS|LD_PRELOAD|MALLOC_)/.test(name));
    expect(Object.fromEntries(settings)).toEqual(GLIBC_SETTINGS);
  });

  it.each(['postgres', 'embedded', 'memory', ''])('is set for the built-in store "%s"', async (storage) => {
    const { env } = await runtimeOf({ LATCHKEY_STORAGE: storage, LATCHKEY_TRANSPORT: 'socketio' });
    expect(env).toMatchObject({ ...GLIBC_SETTINGS, NODE_OPTIONS: '--max-semi-space-size=8' });
  });

  it('leaves the young generation to a user who sizes the whole heap', async () => {
    const env = { NODE_OPTIONS: '--max-heap-size=512' };
    expect(await runtimeOf(env)).toMatchObject({ env });
  });
});

// The charts and Compose files of earlier releases start the node without the script.
it("gives glibc's thresholds to every command of the image", () => {
  const settings = Object.entries(GLIBC_SETTINGS).map(([name, value]) => `${name}=${value}`);
  expect(readFileSync(pathOf('Dockerfile'), 'utf8')).toContain(`\nENV ${settings.join(' ')}\n`);
});

it.each(['Dockerfile', 'docker-compose.yml', 'deploy/helm/latchkey/templates/statefulset.yaml'])(
  'starts a node through the script in %s',
  (path) => {
    expect(readFileSync(pathOf(path), 'utf8')).toContain('sh tools/with-runtime-settings.sh');
  },
);
