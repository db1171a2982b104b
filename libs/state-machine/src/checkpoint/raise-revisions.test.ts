import { describe, expect, it } from 'vitest';
import { revision } from '../ids.js';
import { clockRevision, MAX_CLOCK_REVISION } from '../mvcc/clock-revision.js';
import { raiseRevisions, RESTORE_REVISION_STEP } from './raise-revisions.js';
import type { StateMeta } from '../rows/section-rows.js';

const META: StateMeta = {
  position: { index: 900, term: 7 },
  revision: revision(500),
  compactRevision: revision(100),
  readableFrom: revision(120),
  hash: { even: 1, odd: 2 },
};
/** What docs/reference/backups.md promises. */
const RESTORES_THAT_FIT = 8_190;

describe('the numbers of a restored state', () => {
  it('exceed any that the old cluster can have issued, and lower revisions are unreadable', () => {
    const raised = raiseRevisions(META);
    expect(raised).toEqual({
      position: { index: RESTORE_REVISION_STEP + 900, term: 8 },
      revision: RESTORE_REVISION_STEP + 500,
      compactRevision: RESTORE_REVISION_STEP + 500,
      readableFrom: RESTORE_REVISION_STEP + 500,
      hash: { even: 1, odd: 2 },
    });
  });

  it('may be raised again and again, until a number would not be exact any more', () => {
    let meta: StateMeta | null = META;
    let count = 0;
    for (let next = raiseRevisions(meta); next !== null; next = raiseRevisions(next)) {
      expect(next.revision).toBeGreaterThan(meta.revision);
      meta = next;
      count += 1;
    }
    expect(count).toBe(RESTORES_THAT_FIT);
    expect(meta.revision + RESTORE_REVISION_STEP).toBeLessThanOrEqual(Number.MAX_SAFE_INTEGER);
  });
});

describe('the revision after a restore', () => {
  const EPOCH_MS = Date.UTC(2024, 0, 1);
  /** When the clock gives this revision. */
  const timeOf = (byClock: number): number => EPOCH_MS + byClock / 500;
  const STEP = RESTORE_REVISION_STEP;
  const CLOCK = 5e13;
  const TEN_MINUTES = 3e8;

  it.each([
    ['takes the whole step far behind the clock', 500, CLOCK, 0, 500 + STEP],
    ['takes the whole step if the clock was at its epoch', 500, 1e12, 0, 500 + STEP],
    ['does not step past the clock', CLOCK - 1, CLOCK, 0, CLOCK],
    ['steps ten minutes on if it was level with the clock', CLOCK, CLOCK, 0, CLOCK + TEN_MINUTES],
    ['doubles a larger lead over the clock', CLOCK + 1e9, CLOCK, 0, CLOCK + 2e9],
    ['takes at most the step ahead of the clock', 2 * CLOCK, CLOCK, 0, 2 * CLOCK + STEP],
    ['jumps to the time of the restore', 500, CLOCK, 2 * CLOCK, 2 * CLOCK],
    ['jumps to the last revision of the clock', 500, CLOCK, MAX_CLOCK_REVISION, MAX_CLOCK_REVISION],
    ['ignores a clock beyond that', 500, CLOCK, MAX_CLOCK_REVISION + 500, 500 + STEP],
  ])('%s', (_what, backedUp, clockOfBackup, clockOfRestore, raised) => {
    const meta = { ...META, revision: revision(backedUp) };
    expect(raiseRevisions(meta, timeOf(clockOfBackup), timeOf(clockOfRestore))?.revision).toBe(raised);
  });

  it('follows a clock of whole milliseconds', () => {
    expect([clockRevision(EPOCH_MS), clockRevision(EPOCH_MS + 2.9)]).toEqual([0, 1_000]);
  });

  it('leaves exactly one step below 2^53', () => {
    const raisedFrom = (from: number): unknown => raiseRevisions({ ...META, revision: revision(from) })?.revision;
    const last = Number.MAX_SAFE_INTEGER - 2 * STEP;
    expect([raisedFrom(last), raisedFrom(last + 1)]).toEqual([last + STEP, undefined]);
  });
});
