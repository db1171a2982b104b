import type { ResultRow } from '../comparison-results.js';
import { QUANTITIES, formatValue, type Quantity } from '../quantity.js';
import { WORKLOAD_NAMES } from '../workload-names.js';
import type { ComparisonReport } from './result-json.js';

/** Left to the JSON file, except for the rows that `isShown` names. */
const DETAILS = new Set<Quantity>(['p50Ms', 'p99Ms', 'serverCpuMicros', 'clientCpuMicros', 'peakRssMiB']);

/** The medians of a run, with its setup and caveats. */
export function resultMarkdown(report: ComparisonReport): string {
  const { rows, systems, settings, machine, failures, warmUps } = report;
  const versions = systems.map(({ name, version }) => `${name} ${version}`).join(', ');
  const caveats = [
    ...failures.map(({ system, workload, message }) => `- Incomplete: ${system}, ${workload}: ${message}`),
    ...warmUps
      .filter(({ isSteady }) => !isSteady)
      .map(({ system, workload }) => `- Not steady after the warm-up: ${system}, ${workload}`),
  ];
  const figures = rows.filter(isShown).map(({ workload, quantity, bySystem }) => {
    const { label, unit } = QUANTITIES[quantity];
    const medians = systems.map(({ name }) => bySystem.get(name)?.median);
    return [
      `${workload}: ${label}${unit === '' || unit === '/s' ? '' : ` (${unit})`}`,
      ...medians.map((median) => (median === undefined ? '' : formatValue(quantity, median))),
    ];
  });
  const parts = [
    ...(report.mode === 'quick' ? ['**A smoke test, too short to quote.**'] : []),
    `Medians of ${settings.rounds} rounds on ${report.startedAt.slice(0, 10)}, with Node ${machine.node} on ${machine.cores} × ${machine.cpu} and ${machine.memoryGiB} GiB.\nVersions: ${versions}.`,
    ...(settings.echoMs === undefined ? [] : [`A round trip between hosts took ${settings.echoMs} ms.`]),
    table(
      [
        'Workload',
        ...systems.map(({ name, isReplicated }) => (isReplicated === false ? `${name} (not replicated)` : name)),
      ],
      figures,
    ),
    caveats.join('\n'),
  ];
  return `${parts.join('\n\n').trimEnd()}\n`;
}

function isShown({ workload, quantity }: ResultRow): boolean {
  if (workload === WORKLOAD_NAMES.everyday) return true;
  if (quantity === 'p50Ms') return workload.endsWith(' 1 in flight') || workload.includes('watchers');
  if (quantity === 'serverCpuMicros') return workload === WORKLOAD_NAMES.fleet('put', 64);
  return !DETAILS.has(quantity);
}

function table(header: readonly string[], lines: readonly (readonly string[])[]): string {
  const alignment = header.map((_, column) => (column === 0 ? '---' : '--:'));
  return [header, alignment, ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
