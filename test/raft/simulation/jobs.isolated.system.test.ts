import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import { outsideGate } from '../../support/gate.js';
import { runSimulator } from './run-simulator.js';

/** Together they reach every event. If a change of timing loses one, add a seed that reaches it. */
const RUNS = [
  ...[1, 2, 3, 5].map((seed) => ({ profile: 'nightly', seed, seconds: 300 }) as const),
  ...[1, 2, 9, 11].map((seed) => ({ profile: 'frequent', seed, seconds: 150 }) as const),
  ...[1, 2, 3].map((seed) => ({ profile: 'periods', seed, seconds: 80 }) as const),
  ...[1, 2].map((seed) => ({ profile: 'jobs', seed, seconds: 40 }) as const),
];
/** Few seeds reach these mutants. */
const FIRST_SEEDS: Record<string, number> = { 'dropped-night-not-shown': 47, 'save-fails-in-an-outage': 27 };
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

describe('simulated cron jobs and runOnce', () => {
  it('keep every invariant through each kind of fault, for a month', async () => {
    const warn = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => warn.mockRestore());
    const missing = new Set(EVENTS);
    let days = 0;
    for (const options of RUNS) {
      const result = await simulate(options, ({ what }) => missing.delete(what));
      if (result.violation !== null) expect.fail(reportOf(result));
      days += result.calendarDays;
    }
    expect([...missing]).toEqual([]);
    expect(days).toBeGreaterThan(30);
    expect(warn.mock.calls).toEqual([]);
  });

  it.for(outsideGate([920_507]))('keep the checkpoint through a replaced run that succeeds: seed %i', async (seed) => {
    expect((await simulate({ profile: 'jobs', seed, seconds: 200 })).violation).toBeNull();
  });

  it.for(['nightly', 'jobs'] as const)('give the same trace for the same seed of %s', async (profile) => {
    const options = { seed: 3, seconds: profile === 'jobs' ? 15 : 100, profile };
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });

  it.for(
    outsideGate([
      ['deploy-uses-an-attempt', 'nightly', /allowedStarts is broken\n.*is attempt/],
      ['stop-not-stored', 'nightly', /trueOutcomes is broken\n.*shows as crashed/],
      ['closed-pool-fails-the-run', 'frequent', /trueOutcomes is broken\n.*shows as failed/],
      ['hung-run-ends-the-schedule', 'nightly', /owedRuns is broken/],
      ['running-hides-failures', 'nightly', /trueProblems is broken\n.*but as running/],
      ['last-success-forgotten', 'nightly', /trueProblems is broken\nthe last success/],
      ['dropped-night-not-shown', 'nightly', /everyPeriod is broken\n.*neither a run nor a miss/],
      ['every-change-is-a-miss', 'nightly', /everyPeriod is broken\n.*wrongly/],
      ['orphaned-run-not-resumed', 'nightly', /owedRuns is broken\nthe rest of/],
      ['pause-ignored', 'nightly', /obeyedControls is broken\n.*during a pause/],
      ['paused-job-takes-its-lock', 'nightly', /idleJobs is broken/],
      ['request-kept', 'nightly', /allowedStarts is broken/],
      ['rerun-starts-over', 'nightly', /jobCheckpoints is broken\n.*starts from/],
      ['partition-save-not-fenced', 'frequent', /jobCheckpoints is broken\n.*was stored while/],
      ['save-fails-in-an-outage', 'frequent', /trueOutcomes is broken/],
      ['timeout-frees-the-lock', 'frequent', /(trueOutcomes|runExclusion) is broken/],
      ['retry-count-forgotten', 'periods', /allowedStarts is broken/],
      ['retry-without-delay', 'periods', /allowedStarts is broken/],
      ['retry-not-noticed', 'periods', /owedRuns is broken/],
      ['retry-alerts', 'periods', /trueProblems is broken/],
      ['backlog-newest-first', 'periods', /keptPeriods is broken/],
      ['success-hides-a-period', 'periods', /keptPeriods is broken/],
      ['interval-from-the-start', 'periods', /(allowedStarts|everyPeriod|owedRuns|trueProblems) is broken/],
      ['once-not-checked-under-the-lock', 'nightly', /oneSuccess is broken\n.*has succeeded/],
      ['once-recorded-without-the-lock', 'nightly', /oneSuccess is broken\n.*without its lock/],
    ] as const),
  )('kill the mutant %s', async ([mutant, profile, violation], { signal }) => {
    const first = FIRST_SEEDS[mutant] ?? 1;
    const sweep = `--profile ${profile} --seeds ${first}..${first + 39} --seconds 300 --stop`;
    const { stdout, stderr } = await runSimulator(sweep, signal, mutant);
    expect(stdout + stderr).toMatch(violation);
  });

  // In some seeds another invariant fails first, so this sweep does not stop.
  it.for(outsideGate(['once-runs-without-the-lock']))(
    'see the overlap in the mutant %s',
    async (mutant, { signal }) => {
      const { stdout } = await runSimulator('--profile nightly --seeds 1..10 --seconds 100', signal, mutant);
      expect(stdout).toContain('runExclusion is broken');
    },
  );
});
