// @module-tag postgres
// @module-tag posix
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { builtFile } from '../../support/launcher/built-file.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program, type Variables } from '../../support/launcher/program.js';
import { BUILT_CLI } from '../../support/launcher/up-cluster.js';
import { buildSdkPackage } from '../../support/package-install.js';
import { createDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';

const MB = 1_000_000;
const filesIn = (folder: string) =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));

function start(args: readonly string[], env: Variables) {
  const program = new Program(process.execPath, args, { env: { PATH: process.env['PATH'], ...env } });
  onTestFinished(async () => void (await program.stop('SIGKILL')));
  return program;
}

async function startServer(env: Variables) {
  const [port] = await freePorts(1);
  const server = start([builtFile('server/bundle/main.js')], { LATCHKEY_CLIENT_PORT: String(port), ...env });
  const url = `http://127.0.0.1:${port}`;
  await expect.poll(async () => (await fetch(`${url}/readyz`)).status).toBe(200);
  return { server, url };
}

/** V8's coverage report names every script that the main thread has run. */
function loaded(coverage: string) {
  const report = filesIn(coverage).find((file) => file.endsWith('-0.json')) ?? 'no report';
  const urls: string[] = JSON.parse(readFileSync(report, 'utf8')).result.map(({ url }: { url: string }) => url);
  const files = urls.filter((url) => /^file:.*js$/.test(url)).map((url) => fileURLToPath(url));
  return { urls, bytes: files.reduce((sum, file) => sum + statSync(file).size, 0) };
}

it('loads only what a start needs', async () => {
  await buildSdkPackage();
  const folder = scratchDirectory();
  const covered = (program: string) => ({ NODE_V8_COVERAGE: join(folder, program), HOME: folder });
  const { server, url } = await startServer({
    ...covered('node'),
    LATCHKEY_DATABASE_URL: await createDatabase(),
  });
  const script = `require(process.argv[1]).connect({ endpoints: ['${url}'] })
      .then((latchkey) => latchkey.lock('a').run(() => {}).then(() => latchkey.close()))`;
  const clients = [
    start([builtFile(BUILT_CLI), 'kv', 'put', 'a', 'b'], { ...covered('cli'), LATCHKEY_ENDPOINTS: url }),
    start([builtFile(BUILT_CLI), 'status'], { ...covered('http'), LATCHKEY_ENDPOINTS: url }),
    start(['--eval', script, builtFile('sdk-package/dist/index.js')], covered('sdk')),
  ];
  for (const client of clients) expect(await client.ended).toMatchObject({ code: 0, stderr: '' });
  expect(await server.stop()).toBe(0);
  for (const [program, maxBytes] of Object.entries({
    node: 7.4 * MB,
    cli: 1.67 * MB,
    http: 1.67 * MB,
    sdk: 1.27 * MB,
  })) {
    const { urls, bytes } = loaded(join(folder, program));
    expect(urls).toContain('node:http');
    expect
      .soft(
        urls.filter((each) => each.includes('undici')),
        program,
      )
      .toEqual([]);
    expect.soft(bytes, `${program}: load new code on first use, or raise this bound`).toBeLessThan(maxBytes);
  }
});

describe('the compile cache', () => {
  const DEBUG = { NODE_DEBUG_NATIVE: 'COMPILE_CACHE' };
  const version = (env: Variables) => start([builtFile(BUILT_CLI), '--version'], env).ended;
  const WORKS = { code: 0, stdout: expect.stringMatching(/^\d+\.\d+/), stderr: '' };

  it('serves the next start of a node that was killed', async () => {
    const env = { HOME: scratchDirectory(), LATCHKEY_STORAGE: 'memory' };
    await (await startServer(env)).server.stop('SIGKILL');
    const { server } = await startServer({ ...env, ...DEBUG });
    expect(server.stderr).toMatch(/cache for \S+ \S+node-process\S+ was accepted/);
    expect(server.stderr).not.toContain('was rejected');
  });

  it('serves the next command, and is replaced once it is damaged', async () => {
    const HOME = scratchDirectory();
    expect(await version({ HOME })).toEqual(WORKS);
    const files = filesIn(join(HOME, '.cache/latchkey-compiled'));
    expect(files).not.toEqual([]);
    for (const file of files) writeFileSync(file, readFileSync(file).fill(7, 100));
    expect(await version({ HOME })).toEqual(WORKS);
    expect((await version({ HOME, ...DEBUG })).stderr).toMatch(/commands\S+ was accepted/);
  });

  it.each(['/nonexistent', '/proc', '/dev/null'])('is left out without a word if the home is %s', async (HOME) => {
    expect(await version({ HOME })).toEqual(WORKS);
  });

  it.each(['NODE_DISABLE_COMPILE_CACHE', 'NODE_COMPILE_CACHE'])('yields to %s', async (variable) => {
    const HOME = scratchDirectory();
    expect(await version({ HOME, [variable]: scratchDirectory() })).toEqual(WORKS);
    expect(readdirSync(HOME)).toEqual([]);
  });

  it('is not turned on by the SDK or the embedded node', async () => {
    await buildSdkPackage();
    const entries = ['sdk-package/dist/index.mjs', 'server/bundle/package/server.js'].map(builtFile);
    const script = `Promise.all(process.argv.slice(1).map((entry) => import(entry)))
      .then(() => console.log(String(require('node:module').getCompileCacheDir())))`;
    const { stdout } = await start(['--eval', script, ...entries], { HOME: scratchDirectory() }).ended;
    expect(stdout).toBe('undefined\n');
  });
});
