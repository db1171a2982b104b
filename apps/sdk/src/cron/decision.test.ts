import type { CronRunRecord, KnownSchedule } from '@latchkey/contracts';
import { scheduleOf, viewOf, type JobView } from '@latchkey/job-status';
import { describe, expect, it } from 'vitest';
import type { RunPolicy } from './cron-definition.js';
import { decide, type Decision, type Moment } from './decision.js';
import { withRetry } from './retries.js';

const HOUR_MS = 3_600_000;
const at = (hour: number): number => Date.UTC(2030, 0, 1) + hour * HOUR_MS;
const known = (expression: string, since = 0, until?: number): KnownSchedule => ({
  expression,
  timeZone: 'UTC',
  sinceMs: at(since),
  untilMs: until === undefined ? null : at(until),
});

const HOURLY = known('0 * * * *');
const EMPTY = viewOf('job', [], 1);
const RUN: CronRunRecord = {
  fireTimeMs: at(3),
  startedAtMs: at(3),
  endedAtMs: at(3),
  outcome: 'succeeded',
  error: null,
  attempt: 1,
  fencingToken: 7,
  instance: null,
  catchUp: true,
};
const CRASHED = { outcome: 'running' } as const;
const FAILED = { outcome: 'failed', retry: { attempt: 2, attempts: 3, atMs: at(3.25) } } as const;
const ASKER = { author: 'ann', comment: null, atMs: 0, id: 1 };
const [PLAIN, ALL] = [{ catchUp: false }, { runsAll: true }];

/** How a case differs from an hourly job with `catchUp` and three attempts, half an hour after its success at 3:00. */
type Case = Partial<Omit<JobView, 'run'> & Moment & RunPolicy> & { readonly run?: Partial<CronRunRecord> | null };
type Row = readonly [what: string, expected: string | null, given: Case];

function decisionOf(given: Case): Decision | null {
  const [own = HOURLY] = given.known ?? [];
  const run = given.run === null ? null : { ...RUN, ...given.run };
  return decide(
    { ...EMPTY, claimMs: at(3), known: [own], schedules: [own], ...given, run },
    { schedule: scheduleOf(own), catchUp: true, retry: { attempts: 3, backoffMs: 1 }, ...given },
    { nowMs: at(3.5), firedMs: null, service: undefined, ...given },
  );
}

function textOf(decision: Decision | null): string | null {
  if (decision === null) return null;
  const hour = (decision.fireTimeMs - at(0)) / HOUR_MS;
  if (decision.type === 'start')
    return `${decision.reason} ${hour}${decision.slot === 'run' ? '' : ` as ${decision.slot}`}`;
  return decision.type === 'wait'
    ? `wait for ${hour} until ${(decision.untilMs - at(0)) / HOUR_MS}`
    : `${decision.type} ${hour}`;
}

const asked = (hour: number | null): Case => ({ request: { ...ASKER, fireTimeMs: hour && at(hour) } });

const SCHEDULED: readonly Row[] = [
  ['a success', null, {}],
  ['a timer', 'due 4', { ...PLAIN, firedMs: at(4) }],
  ['a timer for the claimed time', null, { run: null, firedMs: at(3) }],
  ['a timer during a pause', null, { firedMs: at(4), pause: ASKER }],
  ['missed times', 'due 6', { nowMs: at(6) }],
  ['missed times without catchUp', null, { ...PLAIN, nowMs: at(6) }],
  ['a new job', null, { run: null, claimMs: -Infinity, known: [known('0 * * * *', 3.25)] }],
  [
    'a time from before the schedule',
    null,
    { nowMs: at(4.5), known: [known('0 * * * *', 4.25), known('0 3 * * *', 0, 4.25)] },
  ],
  [
    'a time that the former schedule had too',
    'due 4',
    { nowMs: at(4.5), known: [known('0 * * * *', 4.25), known('0 4 * * *', 0, 4.25)] },
  ],
  ['a crash', 'unfinished 3', { run: CRASHED }],
  ['a crash without catchUp', null, { ...PLAIN, run: CRASHED, firedMs: at(3) }],
  ['a crash before a later claim', null, { run: CRASHED, firedMs: at(3), claimMs: at(4) }],
  ['a crash before the next time', 'due 4', { run: CRASHED, nowMs: at(4) }],
  [
    'a crash at a time that no schedule records',
    'unfinished 3',
    { run: CRASHED, service: 'other', known: [known('0 * * * *', 3.25), known('0 9 * * *', 0, 1)] },
  ],
  ['a third crash', 'giveUp 3', { run: { ...CRASHED, attempt: 3 } }],
  ['a run that has released its lock', null, { run: CRASHED, releasedToken: 7 }],
  ['such a run, once interrupted', 'unfinished 3', { run: { outcome: 'interrupted' }, releasedToken: 7 }],
];

const RETRIED: readonly Row[] = [
  ['before its time', 'wait for 3 until 3.25', { nowMs: at(3.25) - 1 }],
  ['at its time', 'retry 3', { nowMs: at(3.25) }],
  ['after a deploy that allows only the attempts made', null, { retry: { attempts: 2, backoffMs: 1 } }],
  ['after a deploy that allows fewer', null, { retry: { attempts: 1, backoffMs: 1 } }],
  ['after a deploy that removes the option', null, { retry: undefined }],
  ['just before the next fire time', 'retry 3', { ...PLAIN, nowMs: at(4) - 1 }],
  ['at the next fire time', null, { ...PLAIN, nowMs: at(4) }],
  ['after the next fire time', null, { ...PLAIN, nowMs: at(4.5) }],
  ['after the next fire time, if all run', 'retry 3', { ...ALL, nowMs: at(4.5) }],
];

/** A change from 3:00 to 1:00, deployed at 2:00 on the next day. */
const EARLIER = { known: [known('0 1 * * *', 26), known('0 3 * * *', 0, 26)], nowMs: at(26.5) };
const OLDEST: readonly Row[] = [
  ['a success', null, {}],
  ['missed times', 'due 4', { nowMs: at(6) }],
  ['missed times before an early timer', 'due 4', { firedMs: at(5) }],
  ['a timer for the claimed time', null, { run: null, firedMs: at(3) }],
  ['a timer after a reset', 'due 4', { claimMs: -Infinity, firedMs: at(4) }],
  ['a crash', 'unfinished 3', { run: CRASHED, nowMs: at(6) }],
  ['a crash before the option', 'due 4', { run: { ...CRASHED, ...PLAIN }, nowMs: at(6) }],
  ['a crash before a later claim', 'due 5', { run: CRASHED, claimMs: at(4), nowMs: at(6) }],
  ['a third crash', 'giveUp 3', { run: { ...CRASHED, attempt: 3 } }],
  ['a third crash and missed times', 'due 4', { run: { ...CRASHED, attempt: 3 }, nowMs: at(6) }],
  ['a reset', null, { claimMs: -Infinity, nowMs: at(1) }],
  ['a period that a new schedule drops', 'wait for 27 until 27', EARLIER],
];

const EXTRA = { ...RUN, ...CRASHED, fireTimeMs: at(1), request: ASKER };
const REQUESTED: readonly Row[] = [
  ['the claimed time, during a pause', 'requested 3', { ...asked(3), pause: ASKER }],
  ['an earlier time', 'requested 1 as extra', asked(1)],
  ['a future time', 'requested 4 as extra', asked(4)],
  ['the latest time', 'requested 6', { ...asked(6), nowMs: at(6) }],
  ['the latest time, behind a claim from a wrong clock', 'requested 3 as extra', { ...asked(3), claimMs: at(9) }],
  ['the latest time, if all run', 'requested 6 as extra', { ...ALL, ...asked(6), nowMs: at(6) }],
  ['no time', 'requested 3', asked(null)],
  [
    'no time, before the first',
    'requested 0.5 as extra',
    { ...asked(null), run: null, claimMs: -Infinity, nowMs: at(0.5) + 999 },
  ],
  ['the time of a timer', 'requested 4', { ...asked(4), firedMs: at(4), nowMs: at(4) }],
  ['no time, at a timer', 'due 4', { ...asked(null), firedMs: at(4), nowMs: at(4) }],
  ['the time of a timer, if all run', 'requested 4', { ...ALL, ...asked(4), firedMs: at(4), nowMs: at(4) }],
  ['a time whose timer finds it done', null, { ...asked(3), firedMs: at(3) }],
  ['a time whose timer finds it unfinished', 'requested 3', { ...asked(3), run: CRASHED, firedMs: at(3) }],
  ['a time whose timer gives it up', 'giveUp 3', { ...asked(3), run: { ...CRASHED, attempt: 3 }, firedMs: at(3) }],
  ['another time than that of a timer', 'unfinished 3', { ...asked(1), run: CRASHED, firedMs: at(3) }],
];

const RESUMED: readonly Row[] = [
  ['a day later', 'unfinished 1 as extra', { extra: EXTRA, nowMs: at(27) }],
  ['over a day later', null, { extra: EXTRA, nowMs: at(27) + 1 }],
  ['without catchUp', null, { ...PLAIN, extra: EXTRA }],
  ['before the option', null, { extra: { ...EXTRA, ...PLAIN } }],
  ['three times', null, { extra: { ...EXTRA, attempt: 3 } }],
  ['at the claimed time', 'unfinished 1', { run: EXTRA, claimMs: at(1) }],
  ['before a later claim', null, { run: EXTRA }],
];

const [NEW, FORMER] = [known('0 9 * * *', 3.25), known('0 3 * * *', 0, 3.25)];
const SAVED = { key: EMPTY.keys.checkpoints + at(3), value: '1', createRevision: 1, modRevision: 1 };
const ORPHANED: readonly Row[] = [
  ['that no replica has', 'unfinished 3', {}],
  ['that a replica still has', null, { known: [NEW, FORMER, known('0 3 1 * *', 0, 3.25)], schedules: [NEW, FORMER] }],
  [
    'that a replica has kept beyond its end',
    null,
    { known: [NEW, known('0 3 * * *', 0, 2)], schedules: [NEW, FORMER] },
  ],
  ['of a single run', null, { known: [NEW, FORMER, known('2030-01-01T03:00:00', 0, 3.25)] }],
  ['that has fired since', null, { known: [NEW, known('0 * * * *', 0, 5)], nowMs: at(5) }],
  ['without catchUp', null, PLAIN],
  ['before the option', null, { run: { ...CRASHED, ...PLAIN } }],
  ['before a later claim', null, { claimMs: at(3.25) }],
  ['of another service', null, { service: 'other' }],
  [
    'of another service, with a checkpoint',
    'unfinished 3',
    { service: 'other', records: new Map([[SAVED.key, SAVED]]) },
  ],
];

describe.each<readonly [string, readonly Row[], Case]>([
  ['a job after', SCHEDULED, {}],
  ['a retry', RETRIED, { run: FAILED }],
  ['a job that runs all fire times, after', OLDEST, ALL],
  ['a request for', REQUESTED, {}],
  ['a requested run that has crashed in a pause', RESUMED, { pause: ASKER }],
  ['a crash under a former schedule', ORPHANED, { run: CRASHED, known: [NEW, FORMER] }],
])('%s', (_group, rows, shared) => {
  it.each(rows)('%s: %s', (_what, expected, given) => {
    expect(textOf(decisionOf({ ...shared, ...given }))).toBe(expected);
  });
});

it('counts failures and crashes apart', () => {
  expect(decisionOf({ run: { ...FAILED, attempt: 2 } })).toMatchObject({ attempt: 2, failures: 2 });
  expect(decisionOf({ run: { ...CRASHED, retry: { attempt: 3, attempts: 3 } } })).toMatchObject({
    attempt: 2,
    failures: 2,
  });
  expect(decisionOf({ run: CRASHED })).toMatchObject({ attempt: 2, failures: 0 });
});

it.each<readonly [string, number | undefined, Partial<CronRunRecord>, Partial<RunPolicy>]>([
  ['doubles its delay', 3.5, {}, {}],
  ['stops doubling at an hour', 4, { retry: { attempt: 8, attempts: 9 } }, ALL],
  ['keeps a longer first delay', 5, {}, { ...ALL, retry: { attempts: 3, backoffMs: 2 * HOUR_MS } }],
  ['does not follow the last attempt', undefined, { retry: { attempt: 2, attempts: 2 } }, {}],
  ['does not follow a time-out', undefined, { timedOutAtMs: 1 }, {}],
  ['needs the option', undefined, {}, { retry: undefined }],
  ['gives way to a fire time at the same moment', undefined, { endedAtMs: at(3.5) }, {}],
  ['gives way to a fire time that has passed', undefined, { endedAtMs: at(4.25) }, {}],
  ['skips that fire time without catchUp', 4.75, { endedAtMs: at(4.25) }, PLAIN],
])('the plan of a retry %s', (_what, hour, run, policy) => {
  const job = {
    name: 'job',
    schedule: scheduleOf(HOURLY),
    catchUp: true,
    retry: { attempts: 3, backoffMs: HOUR_MS / 4 },
    ...policy,
  };
  const failed: CronRunRecord = { ...RUN, outcome: 'failed', retry: { attempt: 2, attempts: 3 }, ...run };
  expect(withRetry(failed, job, { warn: () => undefined }).retry?.atMs).toBe(hour && at(hour));
});
