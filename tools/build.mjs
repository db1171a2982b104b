// Builds the named apps (all without a name), leaving out those whose sources have not changed since.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundleServer } from './bundle-server.mjs';
import { compileApp } from './compile-app.mjs';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const APPS = ['server', 'cli', 'sdk', 'demo', 'bench'];
const SHARED_INPUTS = ['package-lock.json', 'tsconfig.json', 'tools/compile-app.mjs', 'tools/bundle-server.mjs'];

const wanted = process.argv.slice(2);
const unknown = wanted.filter((app) => !APPS.includes(app));
if (unknown.length > 0) {
  console.error(`build: no such app: ${unknown.join(', ')} (there are: ${APPS.join(', ')})`);
  process.exit(2);
}

const fingerprint = fingerprintOf(['apps', 'libs']);
const queue = (wanted.length > 0 ? wanted : APPS).filter((app) => !isUpToDate(app));
for (const app of queue) {
  await compileApp(ROOT, app);
  if (app === 'server') await bundleServer(ROOT);
  writeFileSync(stampOf(app), fingerprint);
}

function isUpToDate(app) {
  return existsSync(stampOf(app)) && readFileSync(stampOf(app), 'utf8') === fingerprint;
}

function stampOf(app) {
  return join(ROOT, 'dist', app, '.built-from');
}

/** Changes with every source file's path, size and time of change. */
function fingerprintOf(folders) {
  const hash = createHash('sha256');
  const add = (path) => {
    const { size, mtimeMs } = statSync(join(ROOT, path));
    hash.update(`${path}\0${size}\0${mtimeMs}\n`);
  };
  for (const path of SHARED_INPUTS) add(path);
  for (const folder of folders) {
    for (const entry of readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })) {
      if (entry.isFile()) add(join(entry.parentPath, entry.name).slice(ROOT.length));
    }
  }
  return hash.digest('hex');
}
