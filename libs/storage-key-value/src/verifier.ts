import { isDeepStrictEqual } from 'node:util';
import type { StoreVerifier, VerifiedPage } from '@latchkey/replica';
import type { ClaimedStore } from './claimed-store.js';
import type { Head } from './head.js';
import { readIdentity, readLabel } from './identity-records.js';
import { readEntries } from './log-entries.js';
import { keyAfter } from './records.js';
import { assertTotals, NO_ROWS, rowOf, rowRange, tally } from './row-set.js';

/** Checks every live record. */
export class KeyValueVerifier implements StoreVerifier {
  constructor(private readonly store: ClaimedStore) {}

  async *verify({ maxBytesPerPage }: { readonly maxBytesPerPage: number }): AsyncIterable<VerifiedPage> {
    const { connection } = this.store;
    await this.store.read(() => Promise.all([readLabel(connection), readIdentity(connection)]));
    yield { table: 'identity', rowCount: 1, byteCount: 0 };
    yield* this.logPages(maxBytesPerPage);
    yield* this.statePages(maxBytesPerPage);
  }

  private async *logPages(maxBytes: number): AsyncIterable<VerifiedPage> {
    const range = { firstIndex: 1, lastIndex: Infinity };
    while (range.firstIndex <= range.lastIndex) {
      const page = { table: 'log', rowCount: 0, byteCount: 0 };
      // As an update, so that no compaction deletes the entries while they are read.
      await this.store.update(async ({ base, lastIndex }) => {
        range.firstIndex = Math.max(range.firstIndex, base.index + 1);
        // Entries appended during the pass are left to the next one.
        range.lastIndex = Math.min(range.lastIndex, lastIndex);
        if (range.firstIndex > range.lastIndex) return null;
        for (const entry of await readEntries(this.store.connection, range, maxBytes)) {
          page.rowCount += 1;
          page.byteCount += entry.type === 'command' ? entry.data.length : 0;
        }
        return null;
      });
      range.firstIndex += page.rowCount;
      yield page;
    }
  }

  private async *statePages(maxBytes: number): AsyncIterable<VerifiedPage> {
    const stateOf = ({ checkpoint, rows, totals, journal }: Head): unknown => [checkpoint, rows, totals, journal];
    const before = await this.store.head();
    let totals = NO_ROWS;
    let range = rowRange(before.rows);
    for (;;) {
      const records = await this.store.connection.scan(range, maxBytes);
      const last = records.at(-1);
      if (last === undefined) break;
      let byteCount = 0;
      for (const found of records) {
        byteCount += rowOf(found).value?.length ?? 0;
        totals = tally(totals, found, 1);
      }
      range = { ...range, start: keyAfter(last.key) };
      yield { table: 'state', rowCount: records.length, byteCount };
    }
    // If the rows changed during the pass, the pages do not add up to either total.
    if (isDeepStrictEqual(stateOf(before), stateOf(await this.store.head()))) assertTotals(totals, before.totals);
    yield { table: 'state', rowCount: 0, byteCount: 0 };
  }
}
