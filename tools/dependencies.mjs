// Installs the checkout's dependencies, unless node_modules already holds what the lock file names. It can import none of them.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { exclusively, isWritable, ROOT } from './checkout-lock.mjs';

/** @typedef {{ version?: string, integrity?: string, link?: boolean, optional?: boolean, os?: string[], cpu?: string[] }} Locked */

/**
 * The first flags outrank NODE_ENV=production and a user's `omit`. The bundler's native part is an optional dependency.
 * Without the last, npm would empty the node_modules of a project that has this checkout as a workspace.
 */
const INSTALL = 'npm ci --include=dev --include=optional --workspaces=false';
/** npm writes it as the last step of any install, so a user's own `npm ci` or `npm install` counts, and an interrupted one does not. */
const RECORD = 'node_modules/.package-lock.json';
const MODULES = join(ROOT, 'node_modules');
/** npm exports its settings to a script, but refuses this one as a variable. The nested npm reads it from the user's file again. */
const REFUSED_VARIABLE = /^npm_config_allow[_-]scripts$/i;

/** @returns {Promise<void>} sets the exit code if it fails */
export async function installIfStale() {
  try {
    const reason = reasonToInstall();
    if (reason === null) return;
    const obstacle = obstacleToInstall();
    if (obstacle === null) return await exclusively('node_modules', install);
    if (!existsSync(MODULES) || readdirSync(MODULES).length === 0) throw new Error(obstacle);
    console.error(`Using the dependencies as they are, although ${reason}: ${obstacle}`);
  } catch (error) {
    console.error(`Could not install the dependencies: ${error.message}`);
    process.exitCode = 1;
  }
}

/** @returns {void} */
function install() {
  // Another process may have installed them meanwhile.
  const reason = reasonToInstall();
  if (reason === null) return;
  console.error(`Installing the dependencies, because ${reason}: ${INSTALL}`);
  const wanted = packagesOf('package-lock.json');
  const extra = [...packagesOf(RECORD)]
    .filter(([path, { link }]) => path.startsWith('node_modules/') && (link || !wanted.has(path)))
    .map(([path]) => path.slice('node_modules/'.length));
  if (extra.length > 0) console.error(`That removes what the lock file does not name: ${extra.join(', ')}`);
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !REFUSED_VARIABLE.test(name)));
  // On Windows, npm is a batch file. Stdout is left to the script that follows.
  const { status } = spawnSync(INSTALL, { cwd: ROOT, env, shell: true, stdio: ['ignore', process.stderr, 'inherit'] });
  if (status !== 0) throw new Error('`npm ci` failed. Its output above says why');
  const left = reasonToInstall();
  if (left !== null) throw new Error(`\`npm ci\` succeeded, but ${left}. Check your settings with \`npm config list\``);
}

/** @returns {string | null} */
function obstacleToInstall() {
  // `npm ci` would empty the target, which other projects may use.
  if (lstatSync(MODULES, { throwIfNoEntry: false })?.isSymbolicLink())
    return `node_modules is a link to ${readlinkSync(MODULES)}. Install them there, or remove the link`;
  const folder = existsSync(MODULES) ? MODULES : ROOT;
  return isWritable(folder) ? null : `${folder} is read-only`;
}

/** @returns {string | null} */
function reasonToInstall() {
  const installed = packagesOf(RECORD);
  if (installed.size === 0) return 'they are missing';
  // What a developer has added or linked is theirs, with all that lies below a link.
  const links = [...installed].filter(([, { link }]) => link).map(([path]) => `${path}/`);
  const wanted = [...packagesOf('package-lock.json')].filter(
    ([path]) => !links.some((link) => `${path}/`.startsWith(link)),
  );
  for (const [path, { version, integrity }] of wanted) {
    const found = installed.get(path);
    if (found !== undefined && (found.version !== version || found.integrity !== integrity))
      return 'package-lock.json has changed';
  }
  const isPresent = (path) => installed.has(path) && existsSync(join(ROOT, path, 'package.json'));
  const pathsWhere = (fits) => wanted.filter(([, locked]) => fits(locked)).map(([path]) => path);
  // npm leaves out those for another C library, so only the lack of all shows an install for another platform, or without them.
  const native = pathsWhere(({ os, cpu }) => os?.includes(process.platform) && cpu?.includes(process.arch));
  const isComplete =
    pathsWhere(({ optional }) => !optional).every(isPresent) && (native.length === 0 || native.some(isPresent));
  return isComplete ? null : 'some are missing';
}

/**
 * @param {string} file a lock file, relative to the checkout
 * @returns {Map<string, Locked>} by folder, without the checkout itself
 */
function packagesOf(file) {
  try {
    const { packages } = JSON.parse(readFileSync(join(ROOT, file), 'utf8'));
    return new Map(Object.entries(packages).filter(([path]) => path !== ''));
  } catch (error) {
    if (file === RECORD) return new Map();
    throw new Error(`cannot read ${file}: ${error.message}`, { cause: error });
  }
}
