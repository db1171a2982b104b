// The changes of `record-changes.ts`, as pure functions of the records.
import { CronKeys, MAX_VALUE_BYTES, type CronRunRecord, type KnownSchedule } from '@latchkey/contracts';
import { Ledger, MISSED_AFTER_MS, viewOf, type JobView, type KeyChange } from '@latchkey/job-status';
import { describe, expect, it } from 'vitest';
import type { Start } from './decision.js';
import { timeOf } from './missed-runs.js';
import { afterWrites, endChange, resumesCheckpoint, scheduleChange, startChange } from './record-changes.js';

const KEYS = new CronKeys('job');
const EMPTY = viewOf('job', [], 1);
const REQUEST = { author: 'ann', comment: null, atMs: 0, id: 1 };
const at = (hour: number): number => Date.UTC(2030, 0, 1, hour);
const saved = (hour: number): string => KEYS.checkpoints + at(hour);

const after = (view: JobView, change: KeyChange | null): JobView =>
  afterWrites(view, change?.writes ?? expect.fail('no change'), view.revision + 1);
const put = (view: JobView, key: string, value: unknown): JobView =>
  afterWrites(view, [{ key, value: typeof value === 'string' ? value : JSON.stringify(value) }], view.revision + 1);
const historyOf = (view: JobView) => new Ledger(view, () => true).history;

/** The run's token is its hour, unless the fields have another. */
const runAt = (hour: number, fields: Partial<CronRunRecord> = {}): CronRunRecord => ({
  ...{ fireTimeMs: at(hour), startedAtMs: at(hour), endedAtMs: null, fencingToken: hour, attempt: 1 },
  ...{ outcome: 'running', error: null, instance: null, catchUp: true },
  ...fields,
});
const startAt = (hour: number, fields: Partial<Start> = {}): Start => ({
  ...{ type: 'start', reason: 'due', slot: 'run', fireTimeMs: at(hour), attempt: 1, lostLocks: 0, request: undefined },
  ...fields,
});
const started = (view: JobView, hour: number, fields: Partial<Start> = {}, fencingToken = hour): JobView =>
  after(view, startChange(view, startAt(hour, fields), runAt(hour, { fencingToken })));
const ended = (view: JobView, hour: number, outcome: CronRunRecord['outcome'], fencingToken = hour): JobView =>
  after(view, endChange(view, 'run', runAt(hour, { outcome, fencingToken, endedAtMs: at(hour) })));

describe('a checkpoint', () => {
  const failed = ended(started(EMPTY, 3), 3, 'failed');
  const succeeded = ended(started(failed, 3, { reason: 'retry' }, 4), 3, 'succeeded', 4);
  const withoutOutcome = started(succeeded, 3, { reason: 'requested' }, 5);

  it.each<[string, JobView, Start['reason'], boolean]>([
    ['a failure', failed, 'retry', true],
    ['a failure', failed, 'due', false],
    ['no recorded run', EMPTY, 'requested', true],
    ['the success of another time', ended(started(failed, 4), 4, 'succeeded'), 'requested', true],
    ['a success', succeeded, 'requested', false],
    ['a success and a crash', withoutOutcome, 'unfinished', true],
  ])('after %s (%#) is either resumed or deleted', (_, before, reason, isResumed) => {
    const view = put(before, saved(3), 1);
    expect(resumesCheckpoint(before, startAt(3, { reason }))).toBe(false);
    expect(resumesCheckpoint(view, startAt(3, { reason }))).toBe(isResumed);
    expect(started(view, 3, { reason }, 9).records.has(saved(3))).toBe(isResumed);
  });

  it.each<[number, Partial<Start>, Partial<CronRunRecord>]>([
    [4, {}, {}],
    [8, { request: REQUEST }, {}],
    [30, {}, { runsAll: true }],
  ])('is kept for the %i other fire times that have saved last', (count, start, run) => {
    const others = Array.from({ length: 40 }, (_, index) => saved(10 + ((index * 7) % 40)));
    const view = [...others, saved(3)].reduce((each, key) => put(each, key, 1), failed);
    const { records } = after(view, startChange(view, startAt(3, { reason: 'retry', ...start }), runAt(3, run)));
    const left = [...records.keys()].filter((key) => key.startsWith(KEYS.checkpoints));
    expect(left).toEqual([...others.slice(-count), saved(3)]);
  });

  it.each([
    ['succeeded', false],
    ['failed', true],
    ['interrupted', true],
  ] as const)('of a run that has %s stays: %s', (outcome, stays) => {
    expect(ended(put(started(EMPTY, 3), saved(3), 1), 3, outcome).records.has(saved(3))).toBe(stays);
  });

  it("and a successor's record are left alone by the late success of a former holder", () => {
    const view = put(started(started(failed, 4), 4, { reason: 'unfinished' }, 5), saved(4), 1);
    const change = endChange(view, 'run', runAt(4, { outcome: 'succeeded' }));
    expect(Object.keys(change?.ifRevisions ?? {})).toContain(KEYS.run);
    const next = after(view, change);
    expect([next.records.has(saved(4)), next.run]).toEqual([true, view.run]);
    expect(historyOf(next)).toMatchObject([{ outcome: 'failed' }, { fencingToken: 4, outcome: 'succeeded' }]);
  });
});

describe('a start', () => {
  it.each<[Partial<Start>, string[], string[]]>([
    [{}, [KEYS.claim, KEYS.run, KEYS.summary], []],
    [{ slot: 'extra', reason: 'requested' }, [KEYS.extra, KEYS.request, KEYS.summary], [KEYS.request]],
  ])('with %j writes %j, while nothing that it was decided on has changed', (start, written, taken) => {
    const { ifRevisions, writes } = startChange(EMPTY, startAt(3, start), runAt(3));
    expect(writes.map(({ key }) => key)).toEqual(written);
    expect(writes.filter(({ value }) => value === null).map(({ key }) => key)).toEqual(taken);
    const read = [KEYS.claim, KEYS.run, KEYS.extra, KEYS.pause, KEYS.request, KEYS.summary, KEYS.history];
    expect(Object.keys(ifRevisions)).toEqual(read);
  });

  it.each<[number, Start['slot'], string[]]>([
    [2, 'run', ['crashed']],
    [3, 'run', ['running']],
    [3, 'extra', []],
  ])('after the release of token %i, in the slot %s, enters the run before it as %j', (token, slot, outcomes) => {
    const view = started(put(started(EMPTY, 3), KEYS.released, token), 4, { slot });
    expect(historyOf(view)).toMatchObject(outcomes.map((outcome) => ({ kind: 'run', fencingToken: 3, outcome })));
  });
});

describe('an end', () => {
  it('holds only while its record is unchanged, and enters the history', () => {
    const view = started(EMPTY, 3);
    const change = endChange(view, 'run', runAt(3, { outcome: 'failed' }));
    expect(change?.ifRevisions).toMatchObject({ [KEYS.run]: view.revision });
    expect(change?.writes.map(({ key }) => key)).toEqual([KEYS.run, KEYS.summary, KEYS.history]);
    expect(after(view, change).summary).toMatchObject({ failureCount: 1, entered: { run: 3 } });
  });

  it('does not take the run in the other slot for crashed', () => {
    const view = ended(started(put(started(EMPTY, 3), KEYS.released, 3), 4, { slot: 'extra' }), 3, 'succeeded');
    expect(historyOf(view)).toMatchObject([{ fencingToken: 3, outcome: 'succeeded' }]);
  });

  it('of an unknown run changes nothing', () => {
    const views = [EMPTY, ended(started(EMPTY, 3), 3, 'failed')];
    expect(views.map((view) => endChange(view, 'run', runAt(4, { outcome: 'succeeded' })))).toEqual([null, null]);
  });
});

describe('the schedules of a replica', () => {
  const daily = (hour: number) => ({ expression: `0 ${hour} * * *`, timeZone: 'UTC' });
  const known = (hour: number, since: number, until?: number): KnownSchedule => ({
    ...daily(hour),
    sinceMs: at(since),
    untilMs: until === undefined ? null : at(until),
  });
  const having = (...schedules: KnownSchedule[]): JobView => put(EMPTY, KEYS.job, { schedules });
  const claimed = (view: JobView, hour: number): JobView => put(view, KEYS.claim, timeOf(at(hour)));
  const change = (view: JobView, nowMs = at(9), runsAll = false) =>
    scheduleChange(view, Object({ schedules: [daily(3)], runsAll }), nowMs);
  const replaced = having(known(4, 5), known(3, 0, 5));
  const returned = { returnedMs: at(9) };

  it.each<[string, JobView, KnownSchedule[]]>([
    ['now, for a new job', EMPTY, [known(3, 9)]],
    ['the claim of a replica before 0.5', claimed(EMPTY, 3), [known(3, 3)]],
    ['now, if that claim is ahead', claimed(EMPTY, 27), [known(3, 9)]],
    ['now, if they replace others', claimed(having(known(4, 0)), 4), [known(3, 9), known(4, 0, 9)]],
    ['their first time after a rollback', claimed(replaced, 5), [{ ...known(3, 0), ...returned }, known(4, 5, 9)]],
    ['a rollback after a run', claimed(replaced, 6), [{ ...known(3, 9), ...returned }, known(4, 5, 9)]],
    [
      'their first time if a replica still has them',
      put(replaced, `${KEYS.replicas}1`, { schedules: [daily(3)] }),
      [known(3, 0), known(4, 5, 9)],
    ],
  ])('count from %s', (_, view, expected) => {
    expect(after(view, change(view)).known).toEqual(expected);
  });

  it('are written only if they are new, or the replica begins to run all fire times', () => {
    const view = claimed(having(known(3, 0), known(4, -9, 0)), 3);
    expect(change(view)).toBeNull();
    const optIn = change(view, at(9), true);
    expect(Object.keys(optIn?.ifRevisions ?? {})).toEqual([KEYS.job, KEYS.claim, KEYS.summary, KEYS.history]);
    expect(after(view, optIn).summary.owed).toMatchObject({ sinceMs: expect.any(Number) });
    expect(change(after(view, optIn), at(9), true)).toBeNull();
    expect(after(EMPTY, change(EMPTY)).summary.owed).toBeUndefined();
  });

  it('keep eight former ones, or as many as fit into a value', () => {
    const countOf = (view: JobView): number => after(view, change(view)).known.length;
    expect(countOf(having(...Array.from({ length: 10 }, (_, index) => known(10 + index, 0, 1))))).toBe(9);
    const former = (length: number) => ({ ...known(4, 0, 1), timeZone: 'x'.repeat(length) });
    const room = MAX_VALUE_BYTES - JSON.stringify({ schedules: [known(3, 9), former(0)] }).length;
    expect([countOf(having(former(room))), countOf(having(former(room + 1)))]).toEqual([2, 1]);
    const schedules = [{ ...daily(3), timeZone: 'x'.repeat(MAX_VALUE_BYTES) }];
    expect(after(EMPTY, scheduleChange(EMPTY, Object({ schedules }), at(9))).known).toHaveLength(1);
  });

  it('enter what the old ones have missed, but take no live run for crashed', () => {
    const view = started(having(known(4, 0)), 4);
    const entered = (nowMs: number) => historyOf(after(view, change(view, nowMs))).map(({ kind }) => kind);
    expect([entered(at(28) + MISSED_AFTER_MS - 1), entered(at(28) + MISSED_AFTER_MS)]).toEqual([[], ['missed']]);
  });
});

it('predicts the revisions of its own writes', () => {
  const { records } = put(put(EMPTY, KEYS.run, 1), KEYS.run, 2);
  expect([...records.values()]).toEqual([{ key: KEYS.run, value: '2', createRevision: 2, modRevision: 3 }]);
});
