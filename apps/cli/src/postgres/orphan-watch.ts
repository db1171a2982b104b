import { spawn } from 'node:child_process';
import { platform } from 'node:os';
import type { PostgresAccount } from './postgres-account.js';
import { serverEnvironment } from './postgres-data-directory.js';

/** Sends SIGINT when stdin closes, which happens when the parent process dies. */
const SCRIPT = 'read -r _; kill -INT "$1"';

/**
 * Starts a shell that stops the server if this process dies first (SIGKILL, a crash). The shell is outside our process group, and runs as
 * the server's account, so it cannot signal the processes of other users.
 * @returns a function that ends the watch
 */
export function watchOverOrphan(serverPid: number, account: PostgresAccount | null): () => void {
  // Windows has no such shell. There, the next start stops an orphaned server.
  if (platform() === 'win32') return () => undefined;
  const watch = spawn('/bin/sh', ['-c', SCRIPT, 'latchkey-orphan-watch', String(serverPid)], {
    cwd: '/',
    detached: true,
    env: serverEnvironment(),
    stdio: ['pipe', 'ignore', 'ignore'],
    ...account,
  });
  // The same applies if /bin/sh is missing.
  watch.on('error', () => undefined);
  watch.stdin?.on('error', () => undefined);
  watch.unref();
  if (watch.stdin !== null && 'unref' in watch.stdin && typeof watch.stdin.unref === 'function') watch.stdin.unref();
  return () => watch.kill('SIGKILL');
}
