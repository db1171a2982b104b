// A built program, a chart or a Python module is read from disk. Its mutant is written to a copy of the checkout.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mutate } from './apply-mutant.mjs';

const BUILDS = ['dist/server', 'dist/cli', 'dist/sdk'];

export const needsCopy = ({ file, built }) => built !== undefined || !file.endsWith('.ts');

/** Returns the folder, which is removed when this process ends. */
export function copyCheckout(root) {
  const copy = realpathSync(mkdtempSync(join(tmpdir(), 'latchkey-mutant-')));
  process.on('exit', () => rmSync(copy, { recursive: true, force: true, maxRetries: 3 }));
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  });
  for (const path of [...listed.split('\0').filter((each) => each !== '' && existsSync(join(root, each))), ...BUILDS])
    cpSync(join(root, path), join(copy, path), { recursive: true });
  mkdirSync(join(copy, 'node_modules'));
  // The hidden folders are caches.
  for (const name of readdirSync(join(root, 'node_modules')).filter((each) => !each.startsWith('.')))
    symlinkSync(join(root, 'node_modules', name), join(copy, 'node_modules', name));
  // The tests of the manual ask git for its files.
  execFileSync('git', ['init', '--quiet'], { cwd: copy });
  return copy;
}

/** Calls `test` while the copy has the mutant: in its build if it names one, and otherwise in its file. */
export async function withMutantOnDisk(copy, mutant, test) {
  const path = join(copy, mutant.file);
  const source = readFileSync(path, 'utf8');
  writeFileSync(path, mutate(mutant, source));
  if (mutant.built === undefined) return test().finally(() => writeFileSync(path, source));
  const build = join(copy, 'dist', mutant.built);
  renameSync(build, `${build}-original`);
  const env = { ...process.env, SKIP_DASHBOARD: '1' };
  execFileSync(process.execPath, ['tools/build.mjs', mutant.built], {
    cwd: copy,
    env,
    stdio: 'pipe',
    encoding: 'utf8',
  });
  writeFileSync(path, source);
  return test().finally(() => {
    rmSync(build, { recursive: true });
    renameSync(`${build}-original`, build);
  });
}
