import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { JOB_PROBLEM_KINDS } from '@latchkey/job-status';

const RULES = fileURLToPath(new URL('../../../deploy/monitoring/alerts.yml', import.meta.url));
const SCRAPES_PER_MINUTE = 4;
const MINUTES = 40;

/** The series that a node exposes at a time. None if it is down. */
type Scrape = (minute: number, node: number) => Readonly<Record<string, number | boolean>>;
type Expected = {
  readonly alert: string;
  readonly labels?: string;
  readonly firing: readonly [from: number, until: number] | null;
};

function inputOf(scrape: Scrape): readonly object[] {
  return [1, 2, 3].flatMap((node) => {
    const scrapes = Array.from({ length: MINUTES * SCRAPES_PER_MINUTE }, (_, index) =>
      scrape(index / SCRAPES_PER_MINUTE, node),
    );
    return [...new Set(scrapes.flatMap(Object.keys))].map((series) => ({
      series: series.replace('{', `{job="latchkey",instance="n${node}",`),
      values: scrapes.map((each) => (series in each ? Number(each[series]) : 'stale')).join(' '),
    }));
  });
}

/** Checks for each minute that exactly this alert fires, or none. It may do either in the two minutes at each end. */
function caseOf(name: string, scrape: Scrape, { alert, labels = '', firing }: Expected): object {
  const [from, until] = firing ?? [Infinity, Infinity];
  const checks = Array.from({ length: MINUTES }, (_, minute) => minute)
    .filter((minute) => !(minute >= from - 2 && minute < from) && !(minute > until && minute <= until + 2))
    .map((minute) => ({
      expr: 'count without (alertstate, severity, job) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: minute >= from && minute <= until ? [{ labels: `{alertname="${alert}",${labels}}`, value: 1 }] : [],
    }));
  return { name, interval: '15s', input_series: inputOf(scrape), promql_expr_test: checks };
}

function expectToPass(tests: readonly object[]): void {
  const folder = mkdtempSync(join(tmpdir(), 'latchkey-alerts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'cases.yml'), JSON.stringify({ rule_files: [RULES], evaluation_interval: '30s', tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', join(folder, 'cases.yml')], {
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
}

const REVISION = 'latchkey_job_status_revision{}';
const isTroubled = (minute: number): boolean => minute >= 3 && minute < 20;

it.for([
  ['LatchkeyJobNeedsAttention', 'latchkey_job_needs_attention', 'job_name="billing"'],
  ['LatchkeyPartitionsNotRunning', 'latchkey_partition_group_needs_attention', 'group_name="feeds"'],
] as const)(
  'fires %s once for lasting trouble, and for nothing else',
  { tags: ['promtool'] },
  ([alert, metric, labels]) => {
    const says = (value: boolean, revision = 9): ReturnType<Scrape> => ({
      [`${metric}{${labels}}`]: value,
      [REVISION]: revision,
    });
    const fires: Expected = { alert, labels, firing: [10, 20] };
    const silent: Expected = { alert, firing: null };
    expectToPass([
      caseOf('all nodes agree', (minute) => says(isTroubled(minute)), fires),
      caseOf('no grant', (minute) => ({ [`${metric}{}`]: isTroubled(minute) && 3, [REVISION]: 9 }), {
        ...fires,
        labels: '',
      }),
      caseOf('gaps between troubles', (minute) => says(isTroubled(minute) && minute % 2 !== 0), fires),
      caseOf(
        'nodes restart in turn',
        (minute, node) => (Math.floor(minute) % 3 === node - 1 ? {} : says(isTroubled(minute), minute)),
        fires,
      ),
      caseOf('lost scrapes', (minute) => (minute % 3 < 0.5 ? {} : says(isTroubled(minute))), fires),
      caseOf(
        'a lagging node sees none',
        (minute, node) => (node === 1 ? says(false, 1) : says(isTroubled(minute))),
        fires,
      ),
      caseOf('only a lagging node sees it', (_minute, node) => (node === 1 ? says(true, 1) : says(false)), silent),
      caseOf('a stop-first deploy', (minute) => says(minute >= 3 && minute < 7), silent),
      caseOf('a long rolling deploy', (minute) => says(minute % 1 === 0), silent),
    ]);
  },
);

it('fires for hand-overs that never end, and when no node can tell', { tags: ['promtool'] }, () => {
  const moving =
    (untilMinute: number): Scrape =>
    (minute) => ({
      'latchkey_partitions{state="moving"}': minute < untilMinute && minute % 4 < 3,
      'latchkey_partitions{state="failing"}': minute < untilMinute && minute % 4 >= 3,
      'latchkey_partitions{state="running"}': 7,
      [REVISION]: 9,
    });
  const [partitions, incomplete] = ['LatchkeyPartitionsNotRunning', 'LatchkeyJobStatusIncomplete'];
  const complete = 'latchkey_job_status_complete{}';
  expectToPass([
    caseOf('endless', moving(Infinity), { alert: partitions, firing: [33, Infinity] }),
    caseOf('a slow deploy', moving(25), { alert: partitions, firing: null }),
    caseOf('no node', (minute) => ({ [complete]: !isTroubled(minute) }), { alert: incomplete, firing: [14, 19] }),
    caseOf('one node', (_minute, node) => ({ [complete]: node > 1 }), { alert: incomplete, firing: null }),
  ]);
});

it.for(['a "quoted" \\ job', ''])(
  'names the kinds between which the job %j alternates',
  { tags: ['promtool'] },
  (name) => {
    const label = name && `job_name=${JSON.stringify(name)}`;
    const kindAt = (minute: number): string =>
      String(JOB_PROBLEM_KINDS[Math.floor(minute / 2) % JOB_PROBLEM_KINDS.length]);
    const scrape: Scrape = (minute) => ({
      [`latchkey_job_needs_attention{${label}}`]: 1,
      [`latchkey_job_problem{kind="${kindAt(minute)}",${label}}`]: 1,
      'latchkey_job_problem{kind="unreadable",job_name="another"}': 1,
      [REVISION]: 9,
    });
    const checks = JOB_PROBLEM_KINDS.map((_, index) => 7 + 2 * index).map((minute) => ({
      alertname: 'LatchkeyJobNeedsAttention',
      eval_time: `${minute}m`,
      exp_alerts: [
        {
          exp_labels: { severity: 'critical', job: 'latchkey', job_name: name || undefined },
          exp_annotations: {
            summary: `${name || 'A cron job'} needs attention: ${[kindAt(minute - 2), kindAt(minute)].sort().join(' ')}`,
            description: 'Run "latchkey jobs", and see docs/operate/failed-job.md.',
          },
        },
      ],
    }));
    expectToPass([{ interval: '15s', input_series: inputOf(scrape), alert_rule_test: checks }]);
  },
);
