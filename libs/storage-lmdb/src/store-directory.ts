import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { invariant, type NodeId } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { createEnvironment } from './file/environment.js';
import { findStructureDamage } from './file/file-structure.js';
import { RecordFile } from './file/record-file.js';
import { headRecord, readHead } from './log/log-head.js';
import { diskAt } from './segments/disk.js';
import { idOfSegmentName } from './segments/segment-format.js';
import { SegmentLog, type RecoveryLogger } from './segments/segment-log.js';
import { unusableFile } from './file/store-errors.js';

export type LmdbStoreOptions = {
  /** Created if it does not exist. Must be on a local file system. */
  readonly directory: string;
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly logger?: RecoveryLogger;
};

/**
 * An LMDB file has a single writer, and grows while a reader is open. Checkpoints therefore have a file of their own:
 * saving one does not block the log, and reading one does not pin the log's pages.
 */
export type StoreFiles = { readonly log: RecordFile; readonly state: RecordFile; readonly segments: SegmentLog };

const FILE_NAMES = ['log.mdb', 'state.mdb'] as const;
/** Files that have not changed for this long are no longer being copied. */
const COPY_PAUSE_MS = 1_000;

/** Opens and closes the files that the stores of one node share. */
export class StoreDirectory {
  /** Runs after the last write. Its errors are ignored. */
  beforeClose: () => void = () => undefined;
  private opening: Promise<StoreFiles> | null = null;
  private closing: Promise<void> | null = null;
  private files: StoreFiles | null = null;
  private openFailure: LogStoreError | null = null;
  private rollback: LogStoreError | null = null;

  constructor(readonly options: LmdbStoreOptions) {}

  async open(): Promise<StoreFiles> {
    invariant(this.closing === null, 'a closed store was loaded');
    this.assertInPlace();
    const directory = resolve(this.options.directory);
    try {
      this.opening ??= openFiles(directory);
      this.files = await this.opening;
      return this.files;
    } catch (error) {
      const message = `cannot use the data directory ${directory}: ${messageOf(error)}`;
      this.opening = null;
      this.openFailure =
        error instanceof LogStoreError ? error : new LogStoreError('unavailable', message, { cause: error });
      throw this.openFailure;
    }
  }

  /** @throws LogStoreError if the files could not be opened or were replaced, or another process has claimed them */
  owned(): StoreFiles {
    if (this.files === null && this.openFailure !== null) throw this.openFailure;
    invariant(this.files !== null, 'the store was used before it was loaded');
    this.assertInPlace();
    this.files.log.assertOwner();
    return this.files;
  }

  /** Whether the directory no longer holds the files as this process wrote them. */
  wasReplaced(): boolean {
    try {
      this.assertInPlace();
    } catch (error) {
      if (this.rollback === null) throw error;
    }
    return this.rollback !== null;
  }

  /** Closes the replaced files, and runs `use` on those that the next process will find, if there are any. */
  async useReplacement(use: (files: StoreFiles) => Promise<void>): Promise<void> {
    const directory = resolve(this.options.directory);
    await this.closeFiles();
    await copyFinished(directory);
    // Peers recognise an empty store by themselves.
    if (!FILE_NAMES.some((name) => existsSync(join(directory, name)))) return;
    const files = await openFiles(directory);
    try {
      if (files.log.otherProcesses().length > 0) throw new LogStoreError('fenced', `another process uses ${directory}`);
      await use(files);
    } finally {
      await Promise.all([files.state.close(), files.log.close()]);
    }
  }

  close(): Promise<void> {
    this.closing ??= this.closeFiles();
    return this.closing;
  }

  private assertInPlace(): void {
    if (this.rollback !== null) throw this.rollback;
    try {
      this.files?.log.assertInPlace();
      this.files?.state.assertInPlace();
      this.files?.segments.assertInPlace();
    } catch (error) {
      if (error instanceof LogStoreError && error.isRollback === true) this.rollback = error;
      throw error;
    }
  }

  private async closeFiles(): Promise<void> {
    const files = await this.opening?.catch(() => null);
    if (files === undefined || files === null) return;
    await files.log.exclusive(async () => this.beforeClose()).catch(() => undefined);
    // A store that is not sealed opens as after a crash.
    await files.log.exclusive(() => this.owned().segments.seal()).catch(() => undefined);
    await Promise.all([files.state.close(), files.log.close()]);
    await files.segments.release();
  }
}

/** A copy that is still being written would overwrite what is recorded in it. */
async function copyFinished(directory: string): Promise<void> {
  const segmentNames = (): string[] => (existsSync(directory) ? readdirSync(directory).filter(idOfSegmentName) : []);
  const changeTimes = (): string =>
    [...FILE_NAMES, ...segmentNames()]
      .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.ctimeMs)
      .join();
  for (let before = ''; before !== changeTimes();) {
    before = changeTimes();
    await setTimeout(COPY_PAUSE_MS);
  }
}

/** The state file is created first and claimed last, which tells a lost file from an interrupted first start. */
async function openFiles(directory: string): Promise<StoreFiles> {
  const logPath = join(directory, 'log.mdb');
  if (existsSync(join(directory, 'PG_VERSION'))) {
    throw new LogStoreError('foreign', `${directory} is a Postgres data directory; use an empty directory`);
  }
  const state = await openFile(join(directory, 'state.mdb'), { mustExist: existsSync(logPath) });
  try {
    const log = await openFile(logPath, { mustExist: state.wasEverClaimed });
    const segments = new SegmentLog(diskAt(directory), {
      read: () => readHead(log),
      commit: (head) => log.commit([headRecord(head)]),
      assertOwner: () => log.assertOwner(),
    });
    state.releaseAfterUse();
    return { state, log, segments };
  } catch (error) {
    await state.close();
    throw error;
  }
}

async function openFile(path: string, { mustExist }: { readonly mustExist: boolean }): Promise<RecordFile> {
  if (!existsSync(path)) {
    if (mustExist) throw unusableFile(path, 'the file is missing');
    await createEnvironment(path);
  }
  const damage = findStructureDamage(path);
  if (damage !== null) throw unusableFile(path, damage);
  // LMDB's own error would not name its lock file.
  if (existsSync(`${path}-lock`)) accessSync(`${path}-lock`, constants.W_OK);
  return new RecordFile(path);
}
