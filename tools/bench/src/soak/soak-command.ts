import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { positiveNumber } from '../option-parsers.js';
import { probeFlags } from './readings.js';
import { SoakRun, type SoakPlan } from './soak-run.js';

type SoakOptions = { readonly minutes: number; readonly out?: string };

/** Limits that the run reaches in its first minutes: a buffer that still fills would look like a leak. */
const SETTINGS = { LATCHKEY_HISTORY_REVISIONS: '3000', LATCHKEY_SNAPSHOT_ENTRIES: '1000' };

export function soakCommand(): Command {
  return new Command('soak')
    .description('hours of mixed work with kills, and the slopes of memory, descriptors, store size and latency')
    .option('--minutes <count>', 'of work; a short run samples and kills more often', positiveNumber, 120)
    .option('--out <folder>', 'for the report, samples and logs (default: a new temporary one)')
    .addHelpText('after', '\nShort form: --minutes 3')
    .action(async (options: SoakOptions) => {
      // A restart that was under way may still be waiting for its node.
      process.exit((await soak(options)) ? 0 : 1);
    });
}

async function soak({ minutes, out = mkdtempSync(join(tmpdir(), 'latchkey-soak-')) }: SoakOptions): Promise<boolean> {
  mkdirSync(out, { recursive: true });
  const plan: SoakPlan = {
    minutes,
    out,
    probeFolder: mkdtempSync(resolve(out, 'probes-')),
    sampleMs: Math.min(30_000, Math.max(5_000, minutes * 2_500)),
    killMs: Math.min(7, minutes / 4) * 60_000,
    warmUpMinutes: Math.min(20, minutes / 4),
  };
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
  const flags = [process.env['BENCH_NODE_FLAGS'] ?? '', ...probeFlags(plan.probeFolder, plan.sampleMs)];
  process.env['BENCH_NODE_FLAGS'] = flags.join(' ');
  try {
    await using cluster = await ProcessCluster.start({ settings: SETTINGS });
    console.log(`process ${process.pid} updates ${join(out, 'report.txt')} after each sample`);
    const { isPassed, report } = await new SoakRun(cluster, plan, stop).run();
    console.log(report);
    for (const id of cluster.ids) copyFileSync(join(cluster.directory, id, 'node.log'), join(out, `${id}.log`));
    if (!isPassed) {
      cluster.keepData();
      console.log(`the data is kept in ${cluster.directory}`);
    }
    return isPassed;
  } finally {
    stop.abort();
    rmSync(plan.probeFolder, { recursive: true, force: true });
  }
}
