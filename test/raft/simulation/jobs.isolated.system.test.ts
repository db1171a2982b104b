import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { simulate } from '../../simulator/index.js';
import { reach, UNTIL_HUNG } from './reach.js';
import { SERIES } from './series.js';

const EVENTS = Object.entries({
  job: [
    'rollback',
    'rollback half way',
    'schedule changes',
    'grace ends',
    'outage',
    'clock steps',
    'wrong clock',
    'retries',
  ],
  'job deploy': ['rolling', 'stop first', 'recreate'],
  'job shutdown': ['stop', 'pool', 'close'],
  'job release': ['throws', 'crashes', 'hangs', 'crash loop', 'disabled'],
  'job process': ['killed', 'frozen', 'cut off'],
  'job function': ['resumes', 'hangs', 'crashes'],
  'job attempt': ['2', '3'],
  'job shows': [
    'stuck',
    'overdue',
    'blocked',
    'missed',
    'failed',
    'crashed',
    'interrupted',
    'unscheduled',
    'inconsistent',
  ],
  'job run': ['done', 'refused'],
  'job remove': ['done', 'refused'],
  'job dismiss': ['done'],
  'job pause': ['done'],
  'job unlock': ['done'],
  once: ['succeeds', 'skips', 'fails'],
}).flatMap(([subject, events]) => events.map((event) => `${subject} ${event}`));

describe('simulated cron jobs and runOnce', UNTIL_HUNG, () => {
  it('keep every invariant through each kind of fault, for a month', async () => {
    const warn = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => warn.mockRestore());
    const results = await reach([SERIES.nightly, SERIES.frequent, SERIES.periods], EVENTS, 4);
    await reach([SERIES.jobs], [], 2);
    expect(results.reduce((days, { calendarDays }) => days + calendarDays, 0)).toBeGreaterThan(30);
    expect(warn.mock.calls).toEqual([]);
  });

  it.for(['nightly', 'jobs'] as const)('give the same trace for the same seed of %s', async (profile) => {
    const options = { seed: 3, seconds: profile === 'jobs' ? 15 : 100, profile };
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });
});
