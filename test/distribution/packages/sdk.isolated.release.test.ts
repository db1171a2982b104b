import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packedTarballs, ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS } from '../../support/stalls.js';

/** Holds a lock while the event loop is blocked for longer than the session's TTL, which only a working heartbeat thread survives. */
const SCENARIO = `
import { connect, LockHeldError } from '@latchkey/sdk';

export async function scenario(name: string): Promise<object> {
  const endpoints = [process.env.ENDPOINT!];
  const holder = await connect({ endpoints, sessionTtlMs: ${SHORT_TTL_MS} });
  const other = await connect({ endpoints });
  try {
    await holder.config(name).set('limits', { max: [100] });
    const lock = await holder.lock(name).acquire();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${SHORT_TTL_MS + 2_000});
    lock.assertHeld();
    const refusal = await other.lock(name).acquire({ waitMs: 1 }).catch((error: unknown) => error);
    const limits = (await other.config(name).get('limits'))?.value;
    return { heartbeat: (await holder.status()).heartbeat, isHeld: refusal instanceof LockHeldError, limits };
  } finally {
    await Promise.all([holder.close(), other.close()]);
  }
}`;
const EXPECTED = { heartbeat: 'worker', isHeld: true, limits: { max: [100] } };

const flagsProgram = (sdk: string): string => `
import { connect } from '${sdk}';
import { flagSchema, LatchkeyProvider } from '${sdk}/openfeature';
import { OpenFeature, ProviderEvents } from '@openfeature/server-sdk';

async function main(namespace: string): Promise<void> {
  const latchkey = await connect({ endpoints: [process.env.ENDPOINT!] });
  const config = latchkey.config(namespace);
  await config.setSchema('', flagSchema);
  await OpenFeature.setProviderAndWait(new LatchkeyProvider(latchkey, { namespace }));
  const changed = new Promise((resolve) => OpenFeature.addHandler(ProviderEvents.ConfigurationChanged, resolve));
  await config.set('beta', { state: 'ENABLED', variants: { on: true }, targeting: { if: [{ var: 'isStaff' }, 'on'] } });
  await changed;
  console.log(String(await OpenFeature.getClient().getBooleanValue('beta', false, { isStaff: true })));
  await OpenFeature.close();
  await latchkey.close();
}
void main(process.argv[2]);`;

const specFor = (runner: string, module: string): string => `
import { expect, it } from '${module}';
import { scenario } from './scenario';
it('locks', async () => expect(await scenario('${runner}')).toEqual(${JSON.stringify(EXPECTED)}), 60_000);`;

const FILES = {
  'scenario.ts': SCENARIO,
  'main.ts': `import { scenario } from './scenario'; scenario(process.argv[2]).then((result) => console.log(JSON.stringify(result)));`,
  'jest.spec.ts': specFor('jest', '@jest/globals'),
  'vitest.spec.ts': specFor('vitest', 'vitest'),
  'tsconfig.json': JSON.stringify({
    compilerOptions: { module: 'nodenext', target: 'es2023', isolatedModules: true, rootDir: '.' },
  }),
};

let project: PackageProject;
let cluster: ServerCluster;
let env: Record<string, string>;

beforeAll(async () => {
  project = await PackageProject.create({ files: FILES });
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  env = { ENDPOINT: cluster.url('n1') };
}, INSTALL_TIMEOUT_MS);

afterAll(async () => {
  await project?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

describe('the installed @latchkey/sdk', () => {
  it('passes publint, and has types for node10, node16 and bundler resolution', async () => {
    const tarball = (await packedTarballs())['@latchkey/sdk'];
    await project.run('publint', ['--strict', tarball]);
    expect((await project.run('attw', ['--no-definitely-typed', tarball])).stdout).toContain('No problems found');
  });

  it('gives import and require the same classes, so instanceof works across them', async () => {
    const program = `import('@latchkey/sdk').then((esm) => {
      const cjs = require('@latchkey/sdk');
      console.log(Object.keys(cjs).filter((name) => cjs[name] !== esm[name]), new cjs.LockHeldError('') instanceof esm.LatchkeyError);
    })`;
    expect(await project.run('node', ['--no-experimental-require-module', '--eval', program])).toEqual({
      stdout: '[] true\n',
      stderr: '',
    });
  });

  it("compiles the README's example, with declarations that need only Node's types", async () => {
    await project.write({ 'readme.mjs': await readFile(join(ROOT, 'examples/quick-start.mjs'), 'utf8') });
    const flags = '--ignoreConfig --strict --noEmit --listFiles --module nodenext --lib es2023 --types node'.split(' ');
    const { stdout } = await project.run('tsc', [...flags, '--allowJs', 'readme.mjs', 'scenario.ts']);
    const packages = new Set(stdout.match(/(?<=node_modules\/)(@[^/]+\/)?[^/]+/g));
    expect([...packages].toSorted()).toEqual(['@latchkey/sdk', '@types/node', 'typescript', 'undici-types']);
  });

  it('traces a lock under both names and formats, and loads OpenTelemetry only for that', async () => {
    const program = (sdk: string, load: string): string => `(async () => {
      const { connect } = await ${load}('${sdk}');
      console.log(String(Object.keys(require.cache).some((path) => path.includes('@opentelemetry'))));
      const { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } = require('@opentelemetry/sdk-trace');
      const exporter = new InMemorySpanExporter();
      require('@opentelemetry/api').trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
      (await ${load}('${sdk}/otel')).instrument();
      const client = await connect({ endpoints: [process.env.ENDPOINT] });
      await client.lock('traced').run(() => undefined);
      await client.close();
      console.log(exporter.getFinishedSpans().map(({ name }) => name).join());
    })()`;
    for (const source of [program('@latchkey/sdk', 'import'), program('latchkey/sdk', 'require')])
      expect((await project.run('node', ['--eval', source], env)).stdout).toBe(
        'false\nlatchkey.lock.wait,latchkey.lock.hold\n',
      );
  });

  it('serves flags to OpenFeature under both names and formats, with code generation forbidden', async () => {
    const sources = {
      'a.mts': '@latchkey/sdk',
      'b.cts': '@latchkey/sdk',
      'c.mts': 'latchkey/sdk',
      'd.cts': 'latchkey/sdk',
    };
    for (const [file, sdk] of Object.entries(sources)) await project.write({ [file]: flagsProgram(sdk) });
    const flags = '--ignoreConfig --strict --module nodenext --lib es2023 --types node'.split(' ');
    const { stdout } = await project.run('tsc', [...flags, ...Object.keys(sources)]).catch(Object);
    // OpenFeature's own declarations do not fit the `EventEmitter` of @types/node 26. `--skipLibCheck` would skip ours too.
    expect(stdout.match(/^\S.*/gm)).toEqual([expect.stringMatching(/@openfeature\/server-sdk\/.*TS2344.*EventMap/)]);
    for (const file of Object.keys(sources)) {
      const args = ['--disallow-code-generation-from-strings', file.replace(/ts$/, 'js'), file];
      expect(await project.run('node', args, env)).toEqual({ stdout: 'true\n', stderr: '' });
    }
  });

  it('loads OpenFeature only for its own entry point', async () => {
    const program = `for (const name of ['', '/nest', '/testing', '/openfeature']) {
      require('@latchkey/sdk' + name);
      console.log(String(Object.keys(require.cache).some((path) => path.includes('@openfeature'))));
    }`;
    expect((await project.run('node', ['--eval', program])).stdout).toBe('false\nfalse\nfalse\ntrue\n');
  });

  it('works under Jest with ts-jest', async () => {
    const { stderr } = await project.run('jest', ['--preset', 'ts-jest', '--runInBand', 'jest.spec'], env);
    expect(stderr).toMatch(/Tests: +1 passed/);
  });

  it('works under Vitest', async () => {
    expect((await project.run('vitest', ['run', 'vitest.spec'], env)).stdout).toMatch(/Tests +1 passed/);
  });

  it.concurrent.each([
    ['esm', 'app.mjs'],
    ['cjs', 'app.cjs'],
  ])('works in a minified single-file %s bundle, without node_modules', async (format, file) => {
    await using empty = new PackageProject(await mkdtemp(join(tmpdir(), 'latchkey-bundle-')));
    const flags = ['--bundle', '--minify', '--platform=node', `--format=${format}`, '--log-level=warning'];
    expect((await project.run('esbuild', ['main.ts', ...flags, `--outfile=${join(empty.path, file)}`])).stderr).toBe(
      '',
    );
    expect(await empty.run('node', [file, format], env)).toEqual({
      stdout: `${JSON.stringify(EXPECTED)}\n`,
      stderr: expect.stringMatching(/^\(node:\d+\) \[LATCHKEY_STALLED\] [^\n]*\n$/),
    });
  });

  it('warns once, and still locks, in a process that may not start threads', async () => {
    const program = `
      import { connect } from '@latchkey/sdk';
      for (const name of ['first', 'second']) {
        const client = await connect({ endpoints: [process.env.ENDPOINT] });
        await client.lock(name).run(async () => console.log((await client.status()).heartbeat));
        await client.close();
      }`;
    await project.write({ 'no-threads.mjs': program });
    const flags = ['--permission', '--allow-fs-read=*', '--allow-net'];
    const { stdout, stderr } = await project.run('node', [...flags, 'no-threads.mjs'], env);
    expect(stdout).toBe('main\nmain\n');
    expect(stderr.match(/LATCHKEY_HEARTBEAT_FALLBACK/g)).toHaveLength(1);
  });
});
