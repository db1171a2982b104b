import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { openEnvironment } from './environment.js';
import { findStructureDamage, PAGE_BYTES, readTransactionId } from './file-structure.js';

type Statistics = { lastTxnId: number; treeBranchPageCount: number; treeLeafPageCount: number };

/** One commit, so that no page is free. The file ends with the overflow pages of a large value. */
async function writtenFile(): Promise<Statistics & { path: string }> {
  const path = join(scratchDirectory(), 'state.mdb');
  const environment = openEnvironment(path);
  environment.transactionSync(() => {
    for (let key = 100; key < 200; key += 1) environment.putSync(Buffer.from(String(key)), Buffer.alloc(200, 1));
    environment.putSync(Buffer.from('large'), Buffer.alloc(3 * PAGE_BYTES, 1));
  });
  const statistics = environment.getStats() as Statistics;
  await environment.close();
  return { ...statistics, path };
}

describe('the page layout of the installed LMDB', () => {
  it('leads to as many tree pages as LMDB counts', async () => {
    const { path, treeBranchPageCount, treeLeafPageCount } = await writtenFile();
    expect(findStructureDamage(path)).toBeNull();
    const bytes = readFileSync(path);
    let found = 0;
    for (let page = 2; page * PAGE_BYTES < bytes.length; page += 1) {
      writeFileSync(path, Buffer.from(bytes).fill(0, page * PAGE_BYTES, (page + 1) * PAGE_BYTES));
      if (findStructureDamage(path) === `page ${page} is malformed`) found += 1;
    }
    expect(treeBranchPageCount).toBeGreaterThan(0);
    expect(found).toBe(treeBranchPageCount + treeLeafPageCount);
  });

  it('shows where a large value ends', async () => {
    const { path } = await writtenFile();
    writeFileSync(path, readFileSync(path).subarray(0, -PAGE_BYTES));
    expect(findStructureDamage(path)).toContain('truncated');
  });

  it('has the number of the last commit', async () => {
    const { path, lastTxnId } = await writtenFile();
    const descriptor = openSync(path, 'r');
    const id = readTransactionId(descriptor);
    closeSync(descriptor);
    expect(lastTxnId).toBeGreaterThan(0);
    expect(id).toBe(BigInt(lastTxnId));
  });
});
