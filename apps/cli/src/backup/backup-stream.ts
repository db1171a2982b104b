import { createReadStream, createWriteStream, fstatSync } from 'node:fs';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { failure, messageOf, usageError } from '../cli-error.js';
import { isStdout } from '../files/path-arguments.js';

/** Lends the path of a file that only this user can read, and removes it afterwards. */
export async function withTemporaryFile<Result>(use: (path: string) => Promise<Result>): Promise<Result> {
  const directory = await mkdtemp(join(tmpdir(), 'latchkey-')).catch((error: unknown) => {
    throw failure(`a piped backup needs a temporary file; set TMPDIR to a writable directory: ${messageOf(error)}`);
  });
  try {
    return await use(join(directory, 'backup'));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Sends a backup to standard output, a pipe or a device. Sent bytes cannot be taken back, so `make` first writes and verifies
 * a temporary file, and may try another node.
 * @throws CliError
 */
export async function sendBackup<Made>(
  file: string,
  signal: AbortSignal,
  make: (path: string) => Promise<Made>,
): Promise<Made> {
  const fail = (error: unknown): never => {
    throw failure(`cannot write the whole backup to ${isStdout(file) ? 'standard output' : file}: ${messageOf(error)}`);
  };
  const handle = isStdout(file) ? null : await open(file, 'w').catch(fail);
  try {
    if (isatty(handle?.fd ?? 1))
      throw usageError('refusing to write a backup to a terminal; redirect it, or name a file');
    return await withTemporaryFile(async (path) => {
      const made = await make(path);
      await pipeline(createReadStream(path), handle?.createWriteStream() ?? standardOutput(), { signal }).catch(fail);
      return made;
    });
  } finally {
    await handle?.close();
  }
}

/** Reports every failed write. */
function standardOutput(): Writable {
  // For a file, `process.stdout` ignores a short write, as on a disk that fills up.
  if (fstatSync(1).isFile()) return createWriteStream('', { fd: 1, autoClose: false });
  // Other commands end quietly when their reader has gone.
  process.stdout.removeAllListeners('error').on('error', () => undefined);
  return new Writable({ write: (chunk: Buffer, _encoding, done) => void process.stdout.write(chunk, done) });
}
