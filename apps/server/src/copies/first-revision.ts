import { LogStoreError } from '@latchkey/replica';
import { clockRevision, MAX_CLOCK_DIFFERENCE_MS, MAX_CLOCK_REVISION } from '@latchkey/state-machine';

export type RevisionBounds = {
  /** The highest revision that the copy shows to have been issued. */
  readonly issued: number;
  readonly processNowMs: number;
  readonly databaseNowMs: number;
  /** An operator's word, which replaces the clocks. */
  readonly declaredRevision: number | null;
};

/** @throws LogStoreError unavailable if the clocks visibly cannot be trusted */
export function firstRevision({ issued, processNowMs, databaseNowMs, declaredRevision }: RevisionBounds): number {
  if (declaredRevision !== null) return withinLimit(Math.max(declaredRevision, issued + 1));
  const differenceMs = Math.abs(processNowMs - databaseNowMs);
  if (differenceMs > MAX_CLOCK_DIFFERENCE_MS)
    refuse(`the clocks of this machine and the database differ by ${Math.round(differenceMs / 1_000)} s`);
  const first = clockRevision(Math.max(processNowMs, databaseNowMs));
  if (first <= issued) refuse(`its revision ${issued} is ahead of the clock, which gives ${first}`);
  return withinLimit(first);
}

/** Far more writes than a copy of a server's files is likely to lack, and 200 s of the clock. */
const STEP_WITHOUT_CLOCK = 100_000_000;

/** For a store that has most likely only been restarted, and so must serve even if the clocks cannot be trusted. */
export function revisionAfterRestart(bounds: RevisionBounds, warn: (problem: string) => void): number {
  try {
    return firstRevision(bounds);
  } catch (error) {
    if (!(error instanceof UnusableClock)) throw error;
    warn(error.reason);
    return bounds.issued + STEP_WITHOUT_CLOCK;
  }
}

function withinLimit(revision: number): number {
  return revision <= MAX_CLOCK_REVISION ? revision : refuse(`revision ${revision} is above ${MAX_CLOCK_REVISION}`);
}

function refuse(reason: string): never {
  throw new UnusableClock(reason);
}

class UnusableClock extends LogStoreError {
  constructor(readonly reason: string) {
    const summary = 'the database is a copy, and cannot start a new history';
    const advice = `Correct the clocks, or name a revision above all issued tokens: UPDATE latchkey.store SET store_id = 'copy above <revision>'`;
    super('unavailable', `${summary}: ${reason}. ${advice}`, { summary });
  }
}
