import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { LogStoreError, type StoppedStore } from '@latchkey/replica';
import { readCheckpointUnclaimed } from './checkpoint/checkpoint-record.js';
import { RowCursor } from './checkpoint/state-rows.js';
import { findStructureDamage } from './file/file-structure.js';
import { RecordFile } from './file/record-file.js';
import { corruption } from './file/store-errors.js';
import { readIdentity, readLabel } from './identity/identity-record.js';
import { readEntries } from './log/log-entries.js';
import { readHead } from './log/log-head.js';
import { diskAt } from './segments/disk.js';
import { assertHeadIsCurrent, readLog } from './segments/read-segments.js';

/** @throws LogStoreError `fenced` if a running node uses the store; `corrupt`; `foreign` */
export async function openStoppedLmdbStore(directory: string): Promise<StoppedStore> {
  const opened: RecordFile[] = [];
  const close = async (): Promise<void> => void (await Promise.all(opened.map((file) => file.close())));
  const open = (name: string): RecordFile => {
    const file = openReadOnly(join(directory, name));
    opened.push(file);
    const [pid] = file.otherProcesses();
    if (pid === undefined) return file;
    throw new LogStoreError('fenced', `a running node (pid ${pid}) uses ${directory}; stop it first`);
  };
  try {
    return { ...(await read(directory, open('log.mdb'), open('state.mdb'))), close };
  } catch (error) {
    await close();
    throw error;
  }
}

function openReadOnly(path: string): RecordFile {
  const damage = existsSync(path) ? findStructureDamage(path, 'r') : 'the file is missing';
  if (damage !== null) throw corruption(path, damage);
  return new RecordFile(path, { readOnly: true });
}

async function read(directory: string, log: RecordFile, state: RecordFile): Promise<Omit<StoppedStore, 'close'>> {
  const label = readLabel(log);
  if (label === null) throw corruption(log.path, 'its identity is missing');
  const head = readHead(log);
  await assertHeadIsCurrent(diskAt(directory), () => head);
  const whole = await readLog(diskAt(directory), head, readEntries(log, head));
  // These two are one tick, and so one read transaction.
  const { generation, meta, totals } = readCheckpointUnclaimed(state, head, whole);
  const snapshot = state.takeSnapshot();
  return {
    nodeId: label.nodeId,
    clusterId: label.clusterId,
    lost: readIdentity(log).lost,
    durable: { hardState: whole.hardState, base: head.base, entries: whole.entries, checkpoint: meta },
    async *checkpointPages(maxBytes) {
      const cursor = new RowCursor(state, generation, snapshot);
      for (let page = cursor.nextPage(maxBytes); page !== null; page = cursor.nextPage(maxBytes)) yield page.rows;
      cursor.assertTotals(totals);
    },
  };
}
