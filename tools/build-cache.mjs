// Skips a build step whose inputs have not changed since it last succeeded.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exclusively, isWritable, ROOT } from './checkout-lock.mjs';

export { ROOT };

const INPUT_FILES = ['package.json', 'package-lock.json', 'tsconfig.json'];
// The benchmark, the demo and the fault tests use the tests' launcher and checker. An image is built without the tests.
const INPUT_FOLDERS = ['apps', 'libs', 'tools', 'test/faults', 'test/support', 'test/simulator/linearizability'].filter(
  (folder) => existsSync(join(ROOT, folder)),
);
const FINGERPRINT = fingerprint(INPUT_FOLDERS, INPUT_FILES);

/**
 * @param {string} folder where the step writes, relative to the checkout
 * @param {(folder: string) => unknown} step gets the folder, empty and as an absolute path
 * @param {string} inputs the fingerprint of what the step reads; by default, of all sources
 * @returns {Promise<void>}
 */
export async function buildIfStale(folder, step, inputs = FINGERPRINT) {
  const output = join(ROOT, folder);
  const stamp = join(output, '.built-from');
  const isFresh = () => existsSync(stamp) && readFileSync(stamp, 'utf8') === inputs;
  if (isFresh()) return;
  const parent = [join(ROOT, 'dist'), ROOT].find((path) => existsSync(path));
  if (!isWritable(parent)) {
    console.error(`Cannot build ${folder}, which is missing or older than its sources: ${parent} is read-only`);
    process.exit(1);
  }
  await exclusively(folder, async () => {
    if (isFresh()) return;
    console.error(`Building ${folder}`);
    rmSync(output, { recursive: true, force: true });
    mkdirSync(output, { recursive: true });
    await step(output);
    writeFileSync(stamp, inputs);
  });
}

/**
 * @param {readonly string[]} folders
 * @param {readonly string[]} files
 * @returns {string} a hash of every input's path, size and modification time
 */
export function fingerprint(folders, files) {
  const sources = folders
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  const hash = createHash('sha256');
  for (const path of [...files.map((file) => join(ROOT, file)), ...sources]) {
    const { size, mtimeMs } = statSync(path);
    hash.update(`${path.slice(ROOT.length)}\0${size}\0${mtimeMs}\n`);
  }
  return hash.digest('hex');
}
