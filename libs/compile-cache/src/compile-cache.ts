// The cache applies to the whole process, so only the entry points of Latchkey's own programs may use this file.
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { cacheFolder } from './cache-folder.js';

/** Lets Node keep the compiled code of the modules that are loaded from now on, if it can do so safely. */
export function enableCompileCache(entry: URL): void {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE) return;
  try {
    const folder = cacheFolder(XDG_CACHE_HOME || join(homedir(), '.cache'), entry);
    if (folder !== null) nodeModule.enableCompileCache(folder);
  } catch {
    // The user has no home, or the file system is read-only or full. The program only starts more slowly.
  }
}

/** Node would save it when the process exits, which a process that is killed never does. */
export function saveCompileCache(): void {
  nodeModule.flushCompileCache();
}
