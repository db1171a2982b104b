import { isDeepStrictEqual } from 'node:util';
import type { StoreVerifier, VerifiedPage } from '@latchkey/replica';
import { readCheckpoint } from './checkpoint/checkpoint-record.js';
import { rowRange } from './checkpoint/generation.js';
import { RowCursor } from './checkpoint/state-rows.js';
import { corruption } from './file/store-errors.js';
import { readIdentity } from './identity/identity-record.js';
import { readEntryBytes } from './log/log-entries.js';
import { readHead } from './log/log-head.js';
import type { StoreDirectory } from './store-directory.js';

/** Checks every live record. A pass is slow, so it holds no snapshot between pages. */
export class LmdbVerifier implements StoreVerifier {
  constructor(private readonly directory: StoreDirectory) {}

  async *verify({ maxBytesPerPage }: { readonly maxBytesPerPage: number }): AsyncIterable<VerifiedPage> {
    readIdentity(this.directory.owned().log);
    yield { table: 'identity', rowCount: 1, byteCount: 0 };
    yield* this.logPages(maxBytesPerPage);
    yield* this.segmentPages(maxBytesPerPage);
    yield* this.statePages(maxBytesPerPage);
  }

  private async *segmentPages(maxBytes: number): AsyncIterable<VerifiedPage> {
    let page = { table: 'log', rowCount: 0, byteCount: 0 };
    for await (const { rowCount, byteCount } of this.directory.owned().segments.verify()) {
      page.rowCount += rowCount;
      page.byteCount += byteCount;
      if (page.byteCount < maxBytes) continue;
      yield page;
      page = { table: 'log', rowCount: 0, byteCount: 0 };
    }
    if (page.byteCount > 0) yield page;
  }

  private *logPages(maxBytes: number): Iterable<VerifiedPage> {
    let verifiedIndex = 0;
    let endIndex = Infinity;
    while (verifiedIndex < endIndex) {
      const { log } = this.directory.owned();
      const { base, lastIndex } = readHead(log);
      verifiedIndex = Math.max(verifiedIndex, base.index);
      // Entries appended during the pass are left to the next one.
      endIndex = Math.min(endIndex, lastIndex);
      const page = { table: 'log', rowCount: 0, byteCount: 0 };
      while (verifiedIndex < endIndex && (page.rowCount === 0 || page.byteCount < maxBytes)) {
        verifiedIndex += 1;
        page.rowCount += 1;
        page.byteCount += readEntryBytes(log, verifiedIndex).length;
      }
      yield page;
    }
  }

  private *statePages(maxBytes: number): Iterable<VerifiedPage> {
    const { state } = this.directory.owned();
    const before = readCheckpoint(this.directory.owned());
    const cursor = new RowCursor(state, before.generation);
    for (let page = cursor.nextPage(maxBytes); page !== null; page = cursor.nextPage(maxBytes)) {
      yield { table: 'state', rowCount: page.rows.length, byteCount: page.byteCount };
    }
    const after = readCheckpoint(this.directory.owned());
    const { rowCount } = after.totals;
    // If a checkpoint was saved during the pass, the pages do not add up to either total. The rows can still be counted.
    if (isDeepStrictEqual(before, after)) cursor.assertTotals(after.totals);
    else if (state.count(rowRange(after.generation)) !== rowCount) {
      throw corruption(state.path, `it does not hold the ${rowCount} rows of the checkpoint`);
    }
    yield { table: 'state', rowCount, byteCount: 0 };
  }
}
