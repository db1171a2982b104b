import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PACKAGE = join(ROOT, 'dist/sdk-package');
const TIMEOUT_MS = 300_000;
const node = (words: readonly string[], cwd: string) => promisify(execFile)(process.execPath, words, { cwd });

let project: string;

/** A project outside of the repository that has installed the package, and nothing but what the package says it needs. */
beforeAll(async () => {
  await node(['tools/build.mjs', 'sdk'], ROOT);
  await node(['tools/pack-sdk.mjs'], ROOT);
  project = await mkdtemp(join(tmpdir(), 'latchkey-sdk-package-'));
  const installed = join(project, 'node_modules/@latchkey/sdk');
  await cp(PACKAGE, installed, { recursive: true });
  const manifest = JSON.parse(await readFile(join(installed, 'package.json'), 'utf8')) as { dependencies: object };
  for (const name of [...Object.keys(manifest.dependencies), '@types/node']) {
    const link = join(project, 'node_modules', name);
    await mkdir(dirname(link), { recursive: true });
    await symlink(join(ROOT, 'node_modules', name), link);
  }
  await writeFile(join(project, 'package.json'), '{ "type": "module" }');
}, TIMEOUT_MS);

afterAll(() => rm(project, { recursive: true, force: true }));

describe('the package of the SDK', () => {
  it('runs with the dependencies that it names', async () => {
    const program = `
      const { connect, LockHeldError } = await import('@latchkey/sdk');
      console.log(typeof connect, LockHeldError.name);`;
    const { stdout } = await node(['--input-type=module', '--eval', program], project);
    expect(stdout).toBe('function LockHeldError\n');
  });

  it(
    'has the types that the example of the README needs',
    async () => {
      const readme = await readFile(join(ROOT, 'README.md'), 'utf8');
      const example = /```ts\n(.*?)```/s.exec(readme)?.[1] ?? '';
      expect(example).toContain("from '@latchkey/sdk'");
      const charge = `declare function chargeCustomer(call: { signal: AbortSignal; fencingToken: number }): Promise<void>;`;
      await writeFile(join(project, 'example.ts'), `${example}\n${charge}\nconfig satisfies object;\n`);
      const settings = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2023', '--types', 'node'];
      const compiled = node([join(ROOT, 'node_modules/typescript/bin/tsc'), ...settings, 'example.ts'], project);
      // The compiler says what is wrong on its standard output, which the error's message leaves out.
      await compiled.catch((error: Error & { readonly stdout: string }) => expect.fail(error.message + error.stdout));
    },
    TIMEOUT_MS,
  );
});
