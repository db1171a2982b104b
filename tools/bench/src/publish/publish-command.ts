import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { JEMALLOC_SETTINGS, withRuntimeSettings } from '../../../../apps/cli/src/supervisor/node-runtime.js';
import type { CompareFlags } from '../comparison/compare-command.js';
import type { ResultFile } from '../comparison/report/result-json.js';
import { DATA_FILE, LARGE_KEYS, TABLES, type Origin, type PublishedData } from './published-figures.js';

const FULL = { rounds: 5, maxWarmUpWindows: 5, largeKeys: LARGE_KEYS };
const QUICK = { quick: true, timeScale: 0.1 };

export function publishCommand(): Command {
  return new Command('publish')
    .description('Measures the figures of the manual and the README, and rewrites them; 90 minutes, as root.')
    .option('--quick', 'a smoke test, which the pages label as one')
    .option('--replicas', 'only the figures of replicas that follow a setting; 20 minutes for each system')
    .action(publish);
}

function publish(flags: { readonly quick?: boolean; readonly replicas?: boolean }): void {
  const size = flags.quick === true ? QUICK : FULL;
  const origin: Origin = {
    version: (JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }).version,
    commit: execFileSync('git', ['describe', '--always', '--dirty', '--exclude=*'], { encoding: 'utf8' }).trim(),
    command: ['npm run bench -- publish', ...Object.keys(flags).map((flag) => `--${flag}`)].join(' '),
  };
  const rest =
    flags.replicas === true
      ? (JSON.parse(readFileSync(DATA_FILE, 'utf8')) as PublishedData)
      : measureRest(origin, size);
  const run = measure('replicas', { ...size, peers: ['etcd', 'zookeeper'] });
  const data: PublishedData = { ...rest, replicas: { ...origin, run } };
  writeFileSync(DATA_FILE, `${JSON.stringify(data, null, 2)}\n`);
  execFileSync('npm', ['run', 'docs:reference'], { stdio: 'inherit' });
  if ([data.delayed, data.loopback, run].every(({ failures }) => failures.length === 0)) return;
  console.error('Some workloads did not finish. docs/reference/performance.md lists them.');
  process.exitCode = 1;
}

function measureRest(origin: Origin, size: Partial<CompareFlags>): Omit<PublishedData, 'replicas'> {
  return {
    ...origin,
    // A variable that is set has a text.
    hasJemalloc:
      withRuntimeSettings(process.env as Record<string, string>)['LD_PRELOAD'] === JEMALLOC_SETTINGS['LD_PRELOAD'],
    // First, because it fails at once without root.
    delayed: measure('delayed', { ...size, roundTripMs: 2, peers: ['etcd', 'zookeeper'] }),
    loopback: measure('loopback', size),
  };
}

function measure(name: 'delayed' | 'loopback' | 'replicas', flags: Partial<CompareFlags>): ResultFile {
  const out = join('dist', 'benchmarks', name);
  const file = join(out, 'results.json');
  const plan: Partial<CompareFlags> = {
    ...flags,
    out,
    only: TABLES[name].map(([, workload]) => workload),
  };
  rmSync(file, { force: true });
  spawnSync(process.execPath, [process.argv[1] ?? '', 'compare', '--plan', JSON.stringify(plan)], { stdio: 'inherit' });
  if (!existsSync(file)) throw new Error(`the ${name} run has no results; see its output above`);
  const run = JSON.parse(readFileSync(file, 'utf8')) as ResultFile;
  const results = run.results.filter((row) =>
    TABLES[name].some(([, workload, quantity]) => row.workload === workload && row.quantity === quantity),
  );
  return { ...run, results };
}
