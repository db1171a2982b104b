import { InvariantViolation } from '@latchkey/raft';
import type { StateChanges, StateRow, StateRowChange } from '@latchkey/replica';

/** Limits of one statement: small enough to keep the event loop responsive, large enough to be worth a round trip. */
export const MAX_STATEMENT_ROWS = 1_000;
export const MAX_STATEMENT_BYTES = 256 * 1024;

/** Regroups pages of any size into batches for one statement each. Reads pages lazily, and never splits a row. */
export function* batchesOf<Row extends StateRow | StateRowChange>(pages: Iterable<readonly Row[]>): Iterable<Row[]> {
  let batch: Row[] = [];
  let byteCount = 0;
  for (const page of pages) {
    for (const row of page) {
      batch.push(row);
      byteCount += row.key.byteLength + (row.value?.byteLength ?? 0);
      if (batch.length < MAX_STATEMENT_ROWS && byteCount < MAX_STATEMENT_BYTES) continue;
      yield batch;
      batch = [];
      byteCount = 0;
    }
  }
  if (batch.length > 0) yield batch;
}

/**
 * Yields the state machine's pages. Its errors are rethrown as bugs, so that they are not retried as database failures.
 */
export function* pagesFrom(changes: StateChanges): StateChanges {
  try {
    yield* changes;
  } catch (cause) {
    throw new InvariantViolation('the state machine failed to produce checkpoint rows', { cause });
  }
}
