// Writes the text format itself, because prom-client formats all series in one turn of the event loop.
import { inLaterTurn } from './turns.js';
import { GROUP_GAUGES, JOB_GAUGES } from './gauges.js';
import type { Subject, Summary } from './messages.js';
import type { Reading } from './take-reading.js';

export const MAX_NAMED = { job: 2_000, group: 1_000 } as const;
const SUBJECTS_PER_STEP = 100;

type Family = { readonly chunks: Buffer[]; lines: string; readonly unnamed: Map<string, number> };

export const headOf = (name: string, help: string): string => `\n# HELP ${name} ${help}\n# TYPE ${name} gauge\n`;
export const gaugeOf = (name: string, help: string, value: number): string => `${headOf(name, help)}${name} ${value}\n`;
export const escaped = (name: string): string => name.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');

/** A reading as one caller may see it. Subjects that it gets no name for add up in the series that have none. */
export async function expose(
  reading: Reading | null,
  mayRead: (subject: Subject) => boolean,
): Promise<readonly Buffer[]> {
  const complete = gaugeOf(
    'latchkey_job_status_complete',
    '1 if this scrape covers all jobs and partition groups',
    Number(reading?.isComplete === true),
  );
  if (reading === null) return [Buffer.from(complete)];
  const families = new Map<string, Family>();
  for (const { name, help, labels } of [...JOB_GAUGES, ...GROUP_GAUGES])
    families.set(name, {
      chunks: [Buffer.from(headOf(name, help))],
      lines: '',
      unnamed: new Map(labels.map((label) => [label, 0])),
    });
  const [all, named] = [
    { job: 0, group: 0 },
    { job: 0, group: 0 },
  ];
  for (let start = 0; start < reading.summaries.length; start += SUBJECTS_PER_STEP)
    await inLaterTurn(() => {
      for (const summary of reading.summaries.slice(start, start + SUBJECTS_PER_STEP)) {
        const { kind, name } = summary;
        // To Prometheus, an empty label is no label.
        const isNamed = name !== '' && named[kind] < MAX_NAMED[kind] && mayRead(summary);
        all[kind] += 1;
        named[kind] += Number(isNamed);
        add(families, summary, isNamed ? `${kind}_name="${escaped(name)}"` : null);
      }
      for (const family of families.values()) {
        family.chunks.push(Buffer.from(family.lines));
        family.lines = '';
      }
    });
  const totals = [
    complete,
    gaugeOf('latchkey_job_status_revision', 'Revision at which the reading of jobs and groups began', reading.revision),
    gaugeOf('latchkey_jobs', 'Cron jobs, named or not', all.job),
    gaugeOf('latchkey_partition_groups', 'Partition groups, named or not', all.group),
  ];
  const series = [...families].flatMap(([name, { chunks, unnamed }]) => [
    ...chunks,
    Buffer.from([...unnamed].map(([label, sum]) => `${name}${label && `{${label}}`} ${sum}\n`).join('')),
  ]);
  return [Buffer.from(totals.join('')), ...series];
}

function add(families: ReadonlyMap<string, Family>, { samples }: Summary, nameLabel: string | null): void {
  for (const [metric, value, label] of samples) {
    const family = families.get(metric);
    if (family === undefined) throw new TypeError(`${metric} is not defined`);
    const sum = family.unnamed.get(label);
    if (nameLabel !== null) family.lines += `${metric}{${nameLabel}${label && `,${label}`}} ${value}\n`;
    else if (sum !== undefined) family.unnamed.set(label, sum + value);
  }
}
