import { existsSync } from 'node:fs';
import { appendFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { addAbortSignal } from 'node:stream';
import {
  BackupDamaged,
  BackupNewer,
  laterReleaseOf,
  verifyBackup,
  type BackupHeader,
  type BackupSummary,
} from '@latchkey/backup';
import { codeOf } from '@latchkey/text';
import { syncDirectory } from '@latchkey/files';
import { failure, messageOf, usageError } from '../cli-error.js';
import { ignoreFile } from '../files/git-ignore.js';
import { percentOf, type Progress } from '../output/progress.js';
import { isStdin, isStream, openInput, refuseEmptyPath, statOf } from '../files/path-arguments.js';
import { VERSION } from '../version.js';
import { sendBackup } from './backup-stream.js';

/** The program that unpacks a file, by the file's first bytes in hex. */
const UNPACKERS = { '1f8b': 'gunzip', '28b52ffd': 'unzstd', fd377a58: 'unxz', '425a68': 'bunzip2' };

/** A backup whose whole content has been verified. */
export type CheckedBackup = BackupSummary & { readonly header: BackupHeader };

export type NewBackupFile = {
  readonly file: string;
  /** Whether an existing file may be replaced. */
  readonly replaces: boolean;
  readonly signal: AbortSignal;
  readonly progress?: Progress;
};

/** The file gets its name only once it is whole, durable and verified: a failure leaves nothing. @throws CliError */
export async function createBackupFile(
  options: NewBackupFile,
  write: (partial: string) => Promise<void>,
): Promise<CheckedBackup> {
  const { file, replaces } = options;
  const make = async (path: string): Promise<CheckedBackup> => {
    await write(path);
    return checkBackupFile(path, options.progress);
  };
  refuseEmptyPath(file);
  if (statOf(file)?.isBlockDevice() === true) throw failure(`${file} is a disk; name a file`);
  if (isStream(file)) return sendBackup(file, options.signal, make);
  if (file.endsWith('/') || statOf(file)?.isDirectory() === true)
    throw failure(`${file} is a directory; name a file in it`);
  if (!replaces && existsSync(file)) throw failure(`${file} already exists; choose another name or use --force`);
  const partial = `${file}.partial`;
  try {
    const checked = await make(partial);
    options.signal.throwIfAborted();
    ignoreFile(file);
    await rename(partial, file);
    syncDirectoryOf(file);
    return checked;
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
}

/** `copyTo` gets the bytes that are read, because a pipe can be read only once. */
type Reading = { readonly copyTo?: string | undefined; readonly signal?: AbortSignal };

/** @throws CliError when the file is not there, is no backup, is damaged, or has a later format */
export async function checkBackupFile(
  path: string,
  progress?: Progress,
  reading: Reading = {},
): Promise<CheckedBackup> {
  refuseEmptyPath(path);
  if (isStdin(path) && process.stdin.isTTY)
    throw usageError('refusing to read a backup from a terminal; pipe it in, or name a file');
  const name = path === '-' ? 'standard input' : path;
  try {
    return await verifyBackup(chunksOf(path, progress, reading));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') throw usageError(`file not found: ${path}`);
    if (error instanceof Compressed)
      throw failure(`${name} is compressed; pipe it through ${error.message}, and give - as the file`);
    if (error instanceof BackupDamaged) throw failure(`${name} is damaged: ${messageOf(error)}`);
    if (error instanceof BackupNewer) throw failure(`${name} is newer than this release: ${error.message}`);
    throw failure(`cannot read ${name}: ${messageOf(error)}`);
  }
}

/** The message is the program that unpacks the file. */
class Compressed extends Error {}

async function* chunksOf(
  path: string,
  progress: Progress | undefined,
  { copyTo, signal }: Reading,
): AsyncGenerator<Uint8Array> {
  const size = isStream(path) ? undefined : statOf(path)?.size;
  const stream: AsyncIterable<Buffer> =
    signal === undefined ? openInput(path) : addAbortSignal(signal, openInput(path));
  let byteCount = 0;
  for await (const chunk of stream) {
    const start = byteCount === 0 ? chunk.toString('hex', 0, 4) : '';
    for (const [magic, program] of Object.entries(UNPACKERS))
      if (start.startsWith(magic)) throw new Compressed(program);
    byteCount += chunk.length;
    progress?.('verifying', size === undefined ? sizeText(byteCount) : percentOf(byteCount, size));
    if (copyTo !== undefined) await appendFile(copyTo, chunk);
    yield chunk;
  }
}

/** Makes a new file name durable by syncing its directory. Best effort: not every system can open a directory. */
function syncDirectoryOf(path: string): void {
  try {
    syncDirectory(dirname(path));
  } catch {
    // The backup itself is whole and synced.
  }
}

/** For a command that only verifies the file. A restore also decodes the rows, and so can tell whether it may use them. */
export function warnIfNewer({ header }: CheckedBackup, note: (line: string) => void): void {
  const release = laterReleaseOf(header, VERSION);
  if (release !== null)
    note(
      `latchkey: warning: the backup was made by Latchkey ${release}, which is newer than this release (${VERSION}); a restore may need that release`,
    );
}

/** The fields of `--json`. */
export function backupJson(path: string, { header, rowCount, byteCount, digest }: CheckedBackup): object {
  return { file: path, bytes: byteCount, rows: rowCount, sha256: digest, ...header };
}

/** In one line, for a person. */
export function backupLine(path: string, { header, rowCount, byteCount }: CheckedBackup): string {
  const { clusterId, nodeId, revision, createdAt } = header;
  return (
    `${path}: ${sizeText(byteCount)}, ${rowCount} rows, revision ${revision} of cluster ${clusterId}, ` +
    `made by ${nodeId} at ${createdAt}`
  );
}

const UNITS = ['KiB', 'MiB', 'GiB', 'TiB'] as const;
const UNIT_STEP = 1024;

/** `12.3 MiB`. */
export function sizeText(byteCount: number): string {
  let size = byteCount;
  let unit = 'bytes';
  for (const larger of UNITS) {
    if (size < UNIT_STEP) break;
    size /= UNIT_STEP;
    unit = larger;
  }
  return unit === 'bytes' ? `${size} bytes` : `${size.toFixed(1)} ${unit}`;
}
