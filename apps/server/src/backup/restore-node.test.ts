import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BackupDamaged, BackupEncoder, type BackupRow } from '@latchkey/backup';
import { nodeId } from '@latchkey/raft';
import { decodeMeta, key, StateMachine, type Command } from '@latchkey/state-machine';
import { beforeEach, describe, expect, it } from 'vitest';
import { LocalLog } from '../../../../libs/node-service/src/leases/lessor/test-support/local-log.js';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import {
  MemoryCheckpointStore,
  MemoryDisk,
  MemoryIdentityStore,
  MemoryLogStore,
} from '../adapters/memory-log-store.js';
import { restoreNode } from './restore-node.js';

const TARGET = { clusterId: 'new', nodeId: nodeId('n1'), peers: new Map([[nodeId('n1'), 'http://127.0.0.1:7401']]) };
const VERSIONS_SECTION = 4;
/** Where a version's row counts the versions of its key; the last of eight bytes. */
const VERSION_OFFSET = 28;
const PAGE_BYTES = 1024 * 1024;

let directory: string;
beforeEach(() => {
  directory = scratchDirectory();
});

/** Of a state with one key. */
function rowsOfState(): BackupRow[] {
  const log = new LocalLog();
  const put = {
    type: 'put',
    key: key('a'),
    value: new Uint8Array(1),
    leaseId: null,
    expectedModRevision: null,
  } as const;
  const command: Command = { ...put, wantPrevious: false, keepValue: false, keepLease: false };
  log.apply([command]);
  return [...log.machine.takeChanges()]
    .flat()
    .flatMap(({ key: rowKey, value }) => (value === null ? [] : [{ key: rowKey, value }]))
    .sort((left, right) => Buffer.compare(left.key, right.key));
}

/** With checksums that fit, whatever the rows say. */
function fileOf(rows: readonly BackupRow[]): string {
  const [first] = rows;
  if (first === undefined) throw new Error('no rows');
  const { revision, position } = decodeMeta(first);
  const encoder = new BackupEncoder();
  const header = encoder.begin({
    clusterId: 'old',
    nodeId: 'n1',
    revision,
    appliedIndex: position.index,
    term: position.term,
    membership: { voters: ['n1'], votersOutgoing: [], learners: [] },
    createdAt: '2026-01-02T03:04:05.678Z',
    programVersion: '0.1.0',
  });
  const path = join(directory, 'cluster.backup');
  writeFileSync(path, Buffer.concat([header, ...encoder.rows(rows), encoder.end()]));
  return path;
}

async function restore(rows: readonly BackupRow[], disk: MemoryDisk) {
  const stores = {
    logStore: new MemoryLogStore(disk),
    checkpoints: new MemoryCheckpointStore(disk),
    identity: new MemoryIdentityStore(disk),
    verifier: null,
  };
  return restoreNode({ path: fileOf(rows), openStores: async () => stores }, TARGET);
}

describe('restoring a node from a backup', () => {
  it('writes a state that the node can begin with', async () => {
    const disk = new MemoryDisk('disk');
    const { revision } = await restore(rowsOfState(), disk);
    await new MemoryLogStore(disk).load();
    const view = await new MemoryCheckpointStore(disk).openView();
    const machine = new StateMachine();
    const begun = machine.beginRestore();
    begun.add((await view?.nextPage(PAGE_BYTES)) ?? []);
    begun.finish({ index: view?.meta.index ?? 0, term: view?.meta.term ?? 0 });
    expect(machine.revision).toBe(revision);
    expect(machine.get(key('a'))).not.toBeNull();
  });

  it('refuses rows that no state has, though the file is whole, and leaves the database empty', async () => {
    const disk = new MemoryDisk('disk');
    const forged = rowsOfState().map((row) =>
      row.key[0] === VERSIONS_SECTION ? { key: row.key, value: row.value.with(VERSION_OFFSET, 9) } : row,
    );
    const attempt = restore(forged, disk);
    await expect(attempt).rejects.toThrow(BackupDamaged);
    await expect(attempt).rejects.toThrow('invalid state rows: at 2 version 9 of 2');
    expect(await new MemoryLogStore(disk).load()).toMatchObject({ base: { index: 0 }, checkpoint: null });
  });

  it('says the same of rows that cannot even be read', async () => {
    const rows = rowsOfState().map((row) =>
      row.key[0] === VERSIONS_SECTION ? { ...row, key: row.key.slice(0, 9) } : row,
    );
    await expect(restore(rows, new MemoryDisk('disk'))).rejects.toThrow('invalid state rows: a version of a key of 0');
  });
});
