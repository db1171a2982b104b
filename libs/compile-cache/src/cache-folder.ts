import { existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, rmSync, statfsSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';

/** Node never removes a cached file, and each upgrade adds a few MiB. */
export const MAX_FOLDERS = 8;
/** On a full disk, Node would leave empty files behind at every start. */
const MIN_FREE_BYTES = 32 * 1024 * 1024;
const WRITABLE_BY_OTHERS = 0o022;
const OPEN_TO_OTHERS = 0o077;
/** In such a folder, like /tmp, only its owner can rename or remove an entry. */
const STICKY = 0o1000;

/**
 * The folder for the compiled code of one installed program. Whoever can write to it can run code as this user.
 * @returns null unless it is certain that only this user and root can read, change or replace it
 * @throws if the file system refuses
 */
export function cacheFolder(cacheHome: string, entry: URL, minFreeBytes = MIN_FREE_BYTES): string | null {
  // Windows has no owners or modes to check.
  const user = process.geteuid?.();
  if (user === undefined || !isAbsolute(cacheHome)) return null;
  const home = existsSync(cacheHome) ? cacheHome : makeIn(dirname(cacheHome), basename(cacheHome), user);
  const root = home === null ? null : makeIn(home, 'latchkey-compiled', user);
  if (root === null) return null;
  const stats = lstatSync(root);
  if (!stats.isDirectory() || stats.uid !== user || (stats.mode & OPEN_TO_OTHERS) !== 0) return null;
  const { bavail, bsize } = statfsSync(root);
  if (bavail * bsize < minFreeBytes) return null;
  // npm gives every file the same modification time.
  const { ino, ctimeMs } = statSync(entry);
  const folder = join(root, `${process.version}-${ino}-${Math.floor(ctimeMs)}`);
  if (!existsSync(folder)) {
    makeRoom(root);
    mkdirSync(folder);
  }
  return folder;
}

/** Makes nothing in another user's folder, such as the home that `sudo -E` keeps. */
function makeIn(parent: string, name: string, user: number): string | null {
  const resolved = realpathSync.native(parent);
  if (!isProtected(resolved, user)) return null;
  const path = join(resolved, name);
  if (!existsSync(path)) mkdirSync(path, 0o700);
  return path;
}

function isProtected(folder: string, user: number): boolean {
  const { uid, mode } = lstatSync(folder);
  if ((uid !== user && uid !== 0) || ((mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0)) return false;
  return dirname(folder) === folder || isProtected(dirname(folder), user);
}

function makeRoom(root: string): void {
  const newestFirst = readdirSync(root)
    .map((name) => ({ path: join(root, name), madeMs: lstatSync(join(root, name)).mtimeMs }))
    .toSorted((one, other) => other.madeMs - one.madeMs);
  for (const { path } of newestFirst.slice(MAX_FOLDERS - 1)) rmSync(path, { recursive: true, force: true });
}
