import { revision } from '../ids.js';
import { clockRevision, MAX_CLOCK_REVISION } from '../mvcc/clock-revision.js';
import type { StateMeta } from '../rows/section-rows.js';

/**
 * The most that a restore adds to the revision, before the jump to the clock. The original cluster may have kept running
 * after the backup. Its tokens stay below the new ones unless it made about 10^12 more writes (two years at 18,000 per
 * second).
 */
export const RESTORE_REVISION_STEP = 2 ** 40;
/** For a history that is only a little ahead of the clock. It is ten minutes of the clock, and hours of writes. */
const MIN_STEP_AHEAD = 300_000_000;
/** Leaves one step of headroom below 2^53, which allows 8,190 restores. */
const MAX_RAISED = Number.MAX_SAFE_INTEGER - RESTORE_REVISION_STEP;

/**
 * Returns the metadata for a new cluster that is restored from this state. All history counts as compacted, so a client
 * gets COMPACTED for any revision of the old cluster, even one from after the backup. The index and term are raised
 * too, so that no log entry of the old cluster can be mistaken for one of the new.
 * @param backedUpAtMs by the clock of the node that made the backup
 * @param restoredAtMs must be the same for all nodes. It puts the revision above that of every jump since the backup
 * @returns null if a number would get too close to 2^53
 */
export function raiseRevisions(meta: StateMeta, backedUpAtMs: number = 0, restoredAtMs: number = 0): StateMeta | null {
  const { position, hash } = meta;
  // A history that got ahead of the clock would be above the one that follows it.
  const byClock = clockRevision(backedUpAtMs);
  const lead = meta.revision - byClock;
  // The original cannot write as much as its lead before the clock overtakes it.
  const nearClock = lead < 0 ? byClock : meta.revision + Math.max(lead, MIN_STEP_AHEAD);
  const limit = byClock > RESTORE_REVISION_STEP ? nearClock : Infinity;
  const present = clockRevision(restoredAtMs);
  const stepped = Math.min(meta.revision + RESTORE_REVISION_STEP, limit);
  const raised = present <= MAX_CLOCK_REVISION ? Math.max(stepped, present) : stepped;
  const index = position.index + RESTORE_REVISION_STEP;
  const term = position.term + 1;
  if (Math.max(raised, index, term) > MAX_RAISED) return null;
  const all = revision(raised);
  return { position: { index, term }, revision: all, compactRevision: all, readableFrom: all, hash };
}
