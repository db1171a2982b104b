import { describe, expect, it } from 'vitest';
import { MAX_CLOCK_DIFFERENCE_MS, MAX_CLOCK_REVISION } from '@latchkey/state-machine';
import { firstRevision, revisionAfterRestart, type RevisionBounds } from './first-revision.js';

const at = (nowMs: number): RevisionBounds => ({
  issued: 42,
  processNowMs: nowMs,
  databaseNowMs: nowMs,
  declaredRevision: null,
});
const NOW_MS = Date.UTC(2027, 0, 1);

describe('the first revision of a new history', () => {
  it('follows the later clock, by a formula that no release may change', () => {
    expect(firstRevision(at(NOW_MS))).toBe(47_347_200_000_000);
    expect(firstRevision({ ...at(NOW_MS), processNowMs: NOW_MS + 1_000 })).toBe(47_347_200_500_000);
    expect(firstRevision({ ...at(NOW_MS), databaseNowMs: NOW_MS + 1_000 })).toBe(47_347_200_500_000);
  });

  it.each([
    ['differ by 60 s', { ...at(NOW_MS), processNowMs: NOW_MS - MAX_CLOCK_DIFFERENCE_MS - 1 }],
    ['is ahead of the clock', at(0)],
    ['is above 990000000000000', at(Date.UTC(2087, 0, 1))],
  ])('is refused with "%s", unless an operator names it', (reason, bounds) => {
    expect(() => firstRevision(bounds)).toThrow(reason);
    expect(firstRevision({ ...bounds, declaredRevision: 1_000 })).toBe(1_000);
  });
});

it('never chooses a revision that was issued', () => {
  expect(firstRevision({ ...at(NOW_MS), declaredRevision: 1 })).toBe(43);
  expect(() => firstRevision({ ...at(NOW_MS), issued: firstRevision(at(NOW_MS)) })).toThrow('is ahead of the clock');
});

it('takes a declared revision up to the last one of the clock', () => {
  const declaring = (declaredRevision: number): number => firstRevision({ ...at(NOW_MS), declaredRevision });
  expect(declaring(MAX_CLOCK_REVISION)).toBe(MAX_CLOCK_REVISION);
  expect(() => declaring(MAX_CLOCK_REVISION + 1)).toThrow(
    expect.objectContaining({ code: 'unavailable', summary: 'the database is a copy, and cannot start a new history' }),
  );
});

it('takes a fixed step after a restart only if the clock is unusable, and warns', () => {
  const warnings: string[] = [];
  const after = (bounds: RevisionBounds): number =>
    revisionAfterRestart(bounds, (problem) => void warnings.push(problem));
  expect(after({ ...at(NOW_MS), processNowMs: NOW_MS - MAX_CLOCK_DIFFERENCE_MS })).toBe(firstRevision(at(NOW_MS)));
  expect(after(at(0))).toBe(100_000_042);
  expect(warnings).toEqual([expect.stringContaining('is ahead of the clock')]);
});
