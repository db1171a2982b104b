import { logIndex, term, type HardState, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import { newRowSet, NO_ROWS, type RowSet, type RowTotals } from './row-set.js';

/** Defines what is live: the entries in (base, lastIndex], and the rows of the checkpoint. */
export type Head = {
  readonly hardState: HardState;
  readonly base: LogPosition;
  readonly lastIndex: number;
  readonly checkpoint: SnapshotMeta | null;
  readonly rows: RowSet;
  readonly totals: RowTotals;
  /** Changes that belong to the checkpoint and are not yet in `rows`. */
  readonly journal: { readonly rows: RowSet; readonly rowCount: number } | null;
};

export function emptyHead(): Head {
  return {
    hardState: { currentTerm: term(0), votedFor: null },
    base: { index: logIndex(0), term: term(0) },
    lastIndex: 0,
    checkpoint: null,
    rows: newRowSet(),
    totals: NO_ROWS,
    journal: null,
  };
}
