import { describe, expect, it } from 'vitest';
import { PLAIN_JOB, RESUMED_JOB, type Run } from './effects.js';
import { checkPeriod, checkRuns, type HistoryEntry } from './guarantees.js';

const fireTimeMs = 60_000;
const crashed: Run = {
  job: 'resumed',
  pid: 1,
  fireTimeMs,
  fencingToken: 1,
  startedAtMs: 60_010,
  heldAtMs: 60_500,
  firstStep: 0,
  step: 2,
  isFinished: false,
  departure: 'crash',
};
const resumed: Run = {
  ...crashed,
  fencingToken: 2,
  startedAtMs: 70_000,
  heldAtMs: 70_500,
  firstStep: 2,
  step: 4,
  isFinished: true,
  departure: null,
};
const miss: HistoryEntry = { kind: 'missed', fireTimeMs: 30_000, lastFireTimeMs: fireTimeMs };
const entries = (...outcomes: readonly string[]): HistoryEntry[] =>
  outcomes.map((outcome, index) => ({ kind: 'run', fireTimeMs, fencingToken: index + 1, outcome }));
const ofPeriod = (runs: readonly Run[], history: readonly HistoryEntry[], isCalm = true): string[] => [
  ...checkPeriod(RESUMED_JOB, { fireTimeMs, isCalm }, runs, history),
];

describe('the checks of cron jobs in a soak', () => {
  it('accept a run that is resumed after a crash, and a miss during an outage', () => {
    expect([...checkRuns(RESUMED_JOB, [resumed, crashed])]).toEqual([]);
    expect(ofPeriod([crashed, resumed], entries('crashed', 'succeeded'))).toEqual([]);
    expect(ofPeriod([], [miss], false)).toEqual([]);
  });

  it('find a repeat without catchUp', () => {
    expect([...checkRuns(PLAIN_JOB, [crashed, resumed])].join()).toContain('ran twice');
  });

  it.each<[string, Partial<Run>]>([
    ['is not on the schedule', { fireTimeMs: 61_000, firstStep: 0 }],
    ['started early', { fireTimeMs: 90_000, firstStep: 0 }],
    ['started while another run held the lock', { startedAtMs: 60_499 }],
    ['has the token of another run', { fencingToken: 1 }],
    ['ran after a later fire time', { fireTimeMs: 30_000, firstStep: 0 }],
    ['started from checkpoint 1 instead of 2', { firstStep: 1 }],
    ['started from checkpoint 2 instead of 0', { fireTimeMs: 90_000, startedAtMs: 90_000 }],
  ])('find a run that %s', (violation, change) => {
    expect([...checkRuns(RESUMED_JOB, [crashed, { ...resumed, ...change }])]).toEqual([
      expect.stringContaining(violation),
    ]);
  });

  it.each<[string, Run[], HistoryEntry[]]>([
    ['has neither a recorded run nor a miss', [], []],
    ['ran, but is recorded as missed', [resumed], [miss]],
    ['did not run to its end', [crashed], entries('crashed')],
    ['is recorded as a success, but did not finish', [crashed], entries('succeeded')],
    ['ran again after its success', [{ ...resumed, fencingToken: 1 }, resumed], entries('succeeded', 'succeeded')],
    ['has a run that is not in the history', [crashed, resumed], entries('crashed')],
    [
      'is recorded as crashed after a stop',
      [{ ...crashed, departure: 'stop' }, resumed],
      entries('crashed', 'succeeded'),
    ],
  ])('find a fire time that %s', (violation, runs, history) => {
    expect(ofPeriod(runs, history).join()).toContain(violation);
  });
});
