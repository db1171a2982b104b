import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { GLIBC_SETTINGS, JEMALLOC_SETTINGS, NODE_OPTIONS } from './node-runtime.js';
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

/** What a node that starts with this environment finds. It must print no warning. */
async function runtimeOf(environment: Record<string, string>) {
  const entry = join(temporaryFolder(), 'main.mjs');
  writeFileSync(entry, PROGRAM);
  const printed = { stdout: '', stderr: '' };
  const keep = (stream: keyof typeof printed) => (chunk: Uint8Array) =>
    void (printed[stream] += Buffer.from(chunk).toString());
  await ServerProcess.start(entry, environment, { stdout: keep('stdout'), stderr: keep('stderr') }).exited;
  await expect.poll(() => printed.stdout).toContain('\n');
  expect(printed.stderr).toBe('');
  return JSON.parse(printed.stdout);
}

describe('the runtime of a node', { tags: ['linux'] }, () => {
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

  it.each<Record<string, string>>([{ LD_PRELOAD: '' }, { MALLOC_ARENA_MAX: '2' }, { MALLOC_TRIM_THRESHOLD_: '1' }])(
    "keeps glibc's allocator for a user who sets %j",
    async (env) => {
      expect(await runtimeOf(env)).toMatchObject({ hasJemalloc: false, env: { ...GLIBC_SETTINGS, ...env } });
    },
  );

  it('does without a jemalloc that cannot be loaded, silently', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'libjemalloc.so.2'), 'not a library');
    const { hasJemalloc, env } = await runtimeOf({ LD_LIBRARY_PATH: folder });
    expect([hasJemalloc, env.LD_PRELOAD]).toEqual([false, undefined]);
    expect(env).toMatchObject(GLIBC_SETTINGS);
  });
});

describe('containers', () => {
  const read = (path: string) => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');

  it.each([JEMALLOC_SETTINGS, GLIBC_SETTINGS])('get %j from the image', (settings) => {
    const assignments = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
    expect(read('Dockerfile')).toContain(`ENV ${assignments.join(' ')}\n`);
  });

  it.each(['Dockerfile', 'docker-compose.yml', 'deploy/helm/latchkey/templates/statefulset.yaml'])(
    "put the same options before the user's in %s",
    (path) => {
      expect(read(path)).toMatch(new RegExp(`NODE_OPTIONS=\\\\?"${NODE_OPTIONS} \\$+NODE_OPTIONS\\\\?" (exec )?node `));
    },
  );
});
