// Lets one process at a time install or build a folder, as when `npm start` and `npm test` begin together in two terminals.
import { accessSync, constants, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

/**
 * Each process announces itself with a file, and goes on if it then sees no other that runs. So a killed one blocks no later one.
 * That writes to the checkout, which may be read-only, so call it only when there is work to do.
 * @param {string} folder relative to the checkout
 * @param {() => unknown} work
 * @returns {Promise<void>}
 */
export async function exclusively(folder, work) {
  const claims = join(ROOT, 'dist/.locks', folder);
  const own = join(claims, String(process.pid));
  mkdirSync(claims, { recursive: true });
  for (let attempt = 0; ; attempt++) {
    writeFileSync(own, '');
    const others = readdirSync(claims).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
    const rival = others.find((name) => runs(Number(name)));
    if (rival === undefined) {
      // Another program could get the number of a killed process.
      for (const name of others) rmSync(join(claims, name), { force: true });
      break;
    }
    rmSync(own);
    // By then it is no longer two processes that only check the folder.
    if (attempt === 3)
      console.error(`Waiting for process ${rival} to write ${folder}. If it does not, delete ${claims}`);
    await delay(100 + 200 * Math.random());
  }
  try {
    await work();
  } finally {
    rmSync(own, { force: true });
  }
}

/**
 * @param {string} path
 * @returns {boolean}
 */
export function isWritable(path) {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * @param {number} pid
 * @returns {boolean}
 */
function runs(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}
