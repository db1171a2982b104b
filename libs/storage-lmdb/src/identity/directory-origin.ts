import { randomUUID } from 'node:crypto';
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { judgeStore, LogStoreError, type OriginCheck, type StoreOrigin } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import type { RecordFile } from '../file/record-file.js';
import { jsonRecord } from '../file/records.js';
import type { StoreDirectory } from '../store-directory.js';
import { bootId } from './boot-id.js';
import { lacksLastRun, noteRun } from './last-run.js';

const ORIGIN_KEY = Buffer.from('@origin');
const MARK_PREFIX = 'origin-';
const CHANGED = 'its files were copied, restored or given another owner, or its machine has restarted or changed';
const OLDER = 'it was put back on a snapshot, or a copy of it has run on this machine';
/** As for a database on a copy of its files: the tokens jump, and all else stays. */
const VERDICT = judgeStore({ isLossKnown: false, change: 'run', witnesses: 'none' });

/**
 * An empty file and its change time, which no tool can copy. Inode numbers would survive a copy onto the same files. A
 * snapshot of the disk keeps that time too, but runs on another machine, or after a reboot.
 */
type Mark = { readonly name: string; readonly changedAtNs: string; readonly bootId: string | null };

/** Each process leaves a new mark in the directory, and records it in the log's file. */
export const directoryOrigin = (directory: StoreDirectory): StoreOrigin => ({
  async settle({ isReload, lastWriteAtMs, renew }: OriginCheck): Promise<void> {
    if (isReload) return;
    const files = directory.owned();
    const { log } = files;
    const reason = isCopy(log, lastWriteAtMs) ? CHANGED : lacksLastRun(files) ? OLDER : null;
    if (reason !== null) {
      await renew({ reason, verdict: VERDICT, mayBeRestart: true, databaseNowMs: Date.now(), declaredRevision: null });
    }
    await renewMark(log);
    noteRun(directory);
    directory.beforeClose = () => noteRun(directory);
  },
});

function isCopy(log: RecordFile, lastWriteAtMs: number | null): boolean {
  // The checksum shows that renewMark wrote it.
  const mark = log.getJson(ORIGIN_KEY) as Mark | null;
  if (mark !== null)
    return mark.bootId !== bootId() || changeTimeOf(join(dirname(log.path), mark.name)) !== mark.changedAtNs;
  // Latchkey 1.0 left no mark, but an original is older than its last write.
  return lastWriteAtMs !== null && Math.floor(statSync(log.path).birthtimeMs) > lastWriteAtMs;
}

/** The old mark goes last, so that a crash at any step leaves the recorded one in place. */
async function renewMark(log: RecordFile): Promise<void> {
  const folder = dirname(log.path);
  const name = MARK_PREFIX + randomUUID();
  try {
    writeFileSync(join(folder, name), '', { mode: 0o600, flush: true });
  } catch (error) {
    throw new LogStoreError('unavailable', `cannot write to ${folder}: ${messageOf(error)}`, { cause: error });
  }
  const mark = { name, changedAtNs: changeTimeOf(join(folder, name)), bootId: bootId() };
  await log.exclusive(() => log.commit([jsonRecord(ORIGIN_KEY, mark)]));
  for (const old of readdirSync(folder))
    if (old.startsWith(MARK_PREFIX) && old !== name) rmSync(join(folder, old), { force: true });
}

const changeTimeOf = (path: string): string | undefined =>
  statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs.toString();
