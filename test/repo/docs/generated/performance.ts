// The measured figures, from the data that `npm run bench -- publish` writes.
import { formatValue, QUANTITIES, type Quantity } from '../../../../tools/bench/src/comparison/quantity.js';
import type { ResultFile } from '../../../../tools/bench/src/comparison/report/result-json.js';
import { LOAD_TURN_MS } from '../../../../tools/bench/src/comparison/workload.js';
import type { SystemName } from '../../../../tools/bench/src/peers/system.js';
import {
  CHANGE,
  DATA_FILE,
  TABLES,
  type Figure,
  type PublishedData,
} from '../../../../tools/bench/src/publish/published-figures.js';
import { readSource } from '../../rules/source-files.js';
import { code, table } from './markdown.js';

const COLUMNS: Readonly<Record<SystemName, string>> = {
  latchkey: 'Latchkey, three nodes',
  embedded: 'Latchkey, embedded store',
  etcd: 'etcd',
  zookeeper: 'ZooKeeper',
  'one-postgres': 'Latchkey, one Postgres',
  'lease-table': 'Lease table',
  redlock: 'Redlock',
};
const HEADLINE_SYSTEMS: readonly SystemName[] = ['latchkey', 'one-postgres', 'etcd', 'zookeeper', 'redlock'];

const readData = (): PublishedData => JSON.parse(readSource(DATA_FILE));

export function headline(data: PublishedData = readData()): string {
  const { loopback, replicas } = data;
  const [label, ...measure] = CHANGE;
  const change: Figure = [replicas.version === data.version ? label : `${label} (on ${replicas.version})`, ...measure];
  const run = { ...loopback, results: [...loopback.results, ...replicas.run.results] };
  return `${figureTable(run, [...TABLES.headline, change], HEADLINE_SYSTEMS)}\n\n${origin(data)}`;
}

export function performanceSections(data: PublishedData = readData()): Record<string, string> {
  const { loopback, delayed } = data;
  const { roundTripMs, echoMs } = delayed.settings;
  return {
    loopback: `${origin(data)}\n\n${figureTable(loopback, TABLES.loopback)}`,
    replicas: replicaSection(data),
    delayed: `With ${roundTripMs} ms added to each round trip, an echo over TCP took ${echoMs} ms.\n\n${figureTable(delayed, TABLES.delayed)}`,
    run: method(data),
  };
}

function origin({ version, loopback: { mode, machine } }: PublishedData): string {
  if (mode === 'quick')
    return `**Latchkey ${version} has not been measured in full yet.** ${code('npm run bench -- publish')} does that.`;
  return `Measured on Latchkey ${version}. All servers and clients shared ${machine.cores} cores (${machine.cpu}), so read the figures as ratios. Each is a median, and ± gives the furthest round. A blank was not measured.`;
}

function figureTable(run: ResultFile, figures: readonly Figure[], wanted?: readonly SystemName[]): string {
  const systems = run.systems
    .filter(({ name }) => wanted?.includes(name) ?? true)
    .toSorted((one, other) => Number(other.isReplicated) - Number(one.isReplicated));
  const rows = figures.map((figure) => [figure[0], ...systems.map(({ name }) => measured(run, figure, name))]);
  const headings = systems.map(
    ({ name, isReplicated }) => COLUMNS[name] + (isReplicated === false ? ' (not replicated)' : ''),
  );
  // The figures of a smoke test would mislead.
  return run.mode === 'quick' ? '' : table(['Measure', ...headings], rows);
}

function replicaSection({ replicas: { version, commit, run } }: PublishedData): string {
  if (run.mode === 'quick') return '';
  return [
    `Measured on Latchkey ${version} at commit ${commit}, with Node ${run.machine.node}. Latchkey's replicas use ${code('live')}, and the others a watch.`,
    figureTable(run, TABLES.replicas),
  ].join('\n\n');
}

function measured(run: ResultFile, [label, workload, quantity]: Figure, system: SystemName): string {
  const row = run.results.find((each) => each.workload === workload && each.quantity === quantity);
  if (row === undefined && run.failures.length === 0) throw new Error(`${DATA_FILE} lacks "${label}"; measure again`);
  return cell(quantity, row?.medians[system]) + spread(row?.spreads[system]);
}

const spread = (percent = 0): string => (percent === 0 ? '' : ` ±${percent}%`);

function cell(quantity: Quantity, value: number | undefined): string {
  if (value === undefined) return '';
  const { unit } = QUANTITIES[quantity];
  if (unit === '' || unit === '/s') return formatValue('perSecond', value);
  return `${formatValue(quantity, value)}${unit === '%' ? '' : ' '}${unit}`;
}

function method({ command, commit, hasJemalloc, loopback, delayed, replicas }: PublishedData): string {
  const { machine, settings, startedAt, systems, skipped } = loopback;
  const runs = [loopback, delayed, replicas.run];
  const rounds = runs.flatMap(({ results }) => results).map((row) => row.rounds);
  const versions = systems.flatMap(({ name, version }) => {
    const program = new Map([
      ['lease-table', 'Postgres'],
      ['etcd', 'etcd'],
      ['zookeeper', 'ZooKeeper'],
      ['redlock', 'Redis'],
    ]).get(name);
    return program === undefined ? [] : `${program} ${version}`;
  });
  const rising = new Set(runs.flatMap(({ unsteady }) => unsteady.map(({ system }) => COLUMNS[system])));
  return [
    `**Run:** ${code(command)} at commit ${commit}, on ${startedAt.slice(0, 10)} ([data](benchmarks/results.json)).`,
    `**Machine:** ${machine.memoryGiB} GiB, and a load average of ${delayed.machine.loadBefore} at the start. Node ${machine.node} ${hasJemalloc ? 'with' : 'without'} [jemalloc](memory.md#runtime-settings), ${versions.join(', ')}.`,
    `**Rounds per median:** ${[...new Set([Math.min(...rounds), Math.max(...rounds)])].join(' to ')}, in turns of ${(LOAD_TURN_MS * settings.timeScale) / 1_000} s under load.`,
    ...(rising.size === 0 ? [] : [`**Not steady after some warm-up:** ${[...rising].join('; ')}.`]),
    ...skipped.map(({ name }) => `**Not installed:** ${name}.`),
    ...runs
      .flatMap(({ failures }) => failures)
      .map(({ system, workload }) => `**Incomplete:** ${COLUMNS[system]}: ${workload}.`),
  ]
    .map((line) => `- ${line}`)
    .join('\n');
}
