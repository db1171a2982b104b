import { setMaxListeners } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { listOf, positiveNumber } from '../../support/measuring/option-parsers.js';
import { probeFlags } from './readings.js';
import { SoakRun, type SoakPlan } from './soak-run.js';

type SoakOptions = {
  readonly minutes: number;
  readonly only: readonly string[];
  readonly pooler?: boolean;
  readonly out?: string;
};

/** Three nodes, and three processes on one Postgres. Each gets the same work, at the same time. */
const DEPLOYMENTS: readonly string[] = ['nodes', 'standbys'];

/** Limits that the run reaches in its first minutes: a buffer that still fills would look like a leak. */
const SETTINGS = { LATCHKEY_HISTORY_REVISIONS: '3000', LATCHKEY_SNAPSHOT_ENTRIES: '1000' };

export function soakCommand(): Command {
  return new Command('soak')
    .description('hours of mixed work with faults, and the slopes of memory, descriptors, store size and latency')
    .option('--minutes <count>', 'of work; a short run samples and kills more often', positiveNumber, 120)
    .option('--only <deployments>', DEPLOYMENTS.join(', '), listOf(DEPLOYMENTS), DEPLOYMENTS)
    .option('--pooler', 'reach each Postgres through pgbouncer in transaction mode')
    .option('--out <folder>', 'for the report, samples and logs (default: a new temporary one)')
    .addHelpText('after', '\nShort form: --minutes 5')
    .action(async (options: SoakOptions) => {
      // A restart that was under way may still be waiting for its node.
      process.exit((await soak(options)) ? 0 : 1);
    });
}

async function soak({
  minutes,
  only,
  pooler = false,
  out = mkdtempSync(join(tmpdir(), 'latchkey-soak-')),
}: SoakOptions): Promise<boolean> {
  mkdirSync(out, { recursive: true });
  const plan = {
    minutes,
    probeFolder: mkdtempSync(resolve(out, 'probes-')),
    sampleMs: Math.min(30_000, Math.max(5_000, minutes * 2_500)),
    warmUpMinutes: Math.min(20, minutes / 4),
  };
  const flags = [process.env['BENCH_NODE_FLAGS'] ?? '', ...probeFlags(plan.probeFolder, plan.sampleMs)];
  process.env['BENCH_NODE_FLAGS'] = flags.join(' ');
  const names = DEPLOYMENTS.filter((name) => only.includes(name));
  const results = await Promise.all(
    names.map((name) => soakDeployment({ ...plan, name, out: join(out, name) }, pooler)),
  );
  rmSync(plan.probeFolder, { recursive: true, force: true });
  for (const [index, name] of names.entries())
    console.log(`${name}: ${results[index] === true ? 'passed' : 'NOT PASSED'}`);
  return !results.includes(false);
}

/** Never rejects, so that the other deployment goes on, and ends its servers. */
async function soakDeployment(plan: SoakPlan, hasPooler: boolean): Promise<boolean> {
  const { name, out } = plan;
  const stop = new AbortController();
  // Each loop and each client process listens to it.
  setMaxListeners(Infinity, stop.signal);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
  try {
    mkdirSync(out, { recursive: true });
    await using cluster = await ProcessCluster.start({
      settings: SETTINGS,
      hasStandbys: name === 'standbys',
      hasPooler,
    });
    console.log(`process ${process.pid} updates ${join(out, 'report.txt')} after each sample`);
    const { isPassed, report } = await new SoakRun(cluster, plan, stop).run();
    console.log(`${report}\n`);
    for (const id of cluster.ids) copyFileSync(join(cluster.directory, id, 'node.log'), join(out, `${id}.log`));
    if (!isPassed) {
      cluster.keepData();
      console.log(`the data is kept in ${cluster.directory}`);
    }
    return isPassed;
  } catch (error) {
    console.error(`the soak of ${name} failed:`, error);
    return false;
  } finally {
    stop.abort();
  }
}
