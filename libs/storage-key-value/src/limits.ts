/** Checkpoints, snapshots and deletions are split into batches, so that a log write waits for at most one of them. */
export const MAX_BATCH_ROWS = 1_024;
/** A batch ends with the row that reaches this size. */
export const MAX_BATCH_BYTES = 1024 * 1024;

/** Each open view keeps a copy of the rows that change meanwhile. */
export const MAX_OPEN_VIEWS = 4;
/** A view that is not read for this long is closed, so that a stalled reader does not fill the store with copies. */
export const MAX_VIEW_IDLE_MS = 60_000;

/** A claim fails if the previous owner writes at the same moment. */
export const MAX_CLAIM_ATTEMPTS = 100;
