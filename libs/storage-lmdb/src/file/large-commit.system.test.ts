import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createEnvironment } from './environment.js';
import { MAX_INLINE_CHANGES } from './gather-changes.js';
import { RecordFile } from './record-file.js';
import { record, type Change } from './records.js';

const ROWS = { start: Buffer.from('r'), end: Buffer.from('s') };
const PAGE = 1_024;
const COUNT = MAX_INLINE_CHANGES + 3 * PAGE;

const keyAt = (at: number) => Buffer.from(`r${String(at).padStart(6, '0')}`);
const rowAt = (at: number) => record(keyAt(at), Buffer.alloc(at % 1_000 === 0 ? 70_000 : at % 3, at));

function* pagesOf(changeAt: (at: number) => Change) {
  for (let from = 0; from < COUNT; from += PAGE) yield Array.from({ length: PAGE }, (_, at) => changeAt(from + at));
}

let path: string;
beforeEach(async () => {
  const directory = scratchDirectory();
  path = join(directory, 'state.mdb');
  await createEnvironment(path);
});

async function claimed() {
  const file = new RecordFile(path);
  onTestFinished(() => file.close());
  await file.claim();
  return file;
}

describe('a commit of more changes than one turn takes', () => {
  it('writes and deletes every record, and leaves a snapshot as it was', async () => {
    const file = await claimed();
    await file.commitPages(pagesOf(rowAt));
    const snapshot = file.takeSnapshot();
    await file.commitPages(pagesOf((at) => (at % 2 === 0 ? rowAt(at) : { key: keyAt(at), value: null })));

    const checksumsIn = (source: object) => {
      const checksums: number[] = [];
      file.scan({ ...ROWS, ...source }, ({ checksum }) => checksums.push(checksum) > 0);
      return checksums;
    };
    const all = Array.from({ length: COUNT }, (_, at) => rowAt(at).checksum);
    expect(checksumsIn(snapshot)).toEqual(all);
    expect(checksumsIn({})).toEqual(all.filter((_, at) => at % 2 === 0));
  });

  it('writes nothing if one change fails', async () => {
    const file = await claimed();
    const tooLong = record(Buffer.alloc(5_000, 'r'), Buffer.of(1));
    await expect(file.commitPages(pagesOf((at) => (at === COUNT - 1 ? tooLong : rowAt(at))))).rejects.toMatchObject({
      code: 'outcomeUnknown',
    });
    expect(file.count(ROWS)).toBe(0);
    await file.commit([rowAt(1)]);
    expect(file.count(ROWS)).toBe(1);
  });

  it('writes nothing once another owner has claimed the file', async () => {
    const file = await claimed();
    const successor = await claimed();
    await expect(file.commitPages(pagesOf(rowAt))).rejects.toMatchObject({ code: 'fenced' });
    expect(successor.count(ROWS)).toBe(0);
  });

  it('lets the process exit meanwhile, and is then whole or absent', async () => {
    const script = fileURLToPath(new URL('../test-support/exit-during-commit.mjs', import.meta.url));
    const count = 4 * COUNT;
    const { status } = spawnSync(process.execPath, [script, path, String(count)], { timeout: 100_000 });
    expect(status).toBe(3);
    expect([count, 2 * count]).toContain((await claimed()).count(ROWS));
  });

  it('reports a deleted file, and does not create another', async () => {
    const file = await claimed();
    rmSync(path);
    await expect(file.commitPages(pagesOf(rowAt))).rejects.toMatchObject({ code: 'corrupt', isRollback: true });
    expect(existsSync(path)).toBe(false);
  });
});
