import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { connect, type CronJob, type Latchkey } from '@latchkey/sdk';
import { Command } from 'commander';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { listOf } from '../option-parsers.js';
import { summarize } from '../statistics.js';
import { distantSchedule, fillJobs, JOBS } from './job-fleet.js';
import { bytesPerRun } from './run-writes.js';
import { measureScrapes, PARTITIONS } from './scrapes.js';

const PARTS = ['run', 'resume', 'writes', 'idle', 'scrape'] as const;
const ROUNDS = 10;
/** Longer than any interval at which a job checks something. */
const IDLE_MS = 65_000;
const START_TARGET_MS = 1_000;
const STALL_TARGET_MS = 20;
const WRITES_TARGET_BYTES = 1_500;
const PATIENCE_MS = 60_000;

export function jobsCommand(): Command {
  return new Command('jobs')
    .description(
      'requested and resumed runs, the writes of a run, idle jobs, and scrapes; about 5 minutes, and exits with 1 if one misses its target',
    )
    .option('--only <parts>', PARTS.join(', '), listOf(PARTS), PARTS)
    .action(async ({ only }: { readonly only: readonly (typeof PARTS)[number][] }) => {
      await using cluster = await ProcessCluster.start({
        settings: { BENCH_MEASURE_BLOCKS: '1', BENCH_SAMPLE_MS: '1' },
      });
      const { endpoints } = cluster;
      await using client = await connect({ endpoints, sessionTtlMs: PATIENCE_MS, requestTimeoutMs: PATIENCE_MS });
      if (only.includes('run'))
        report('from the start of "jobs --run" to the function', await runDelays(client, endpoints), START_TARGET_MS);
      if (only.includes('resume'))
        report('from stop() to the resumed run', await resumeDelays(client, endpoints), START_TARGET_MS);
      if (only.includes('writes')) {
        const [whole, bytes] = await Promise.all([bytesPerRun(endpoints, false), bytesPerRun(endpoints, true)]);
        console.log(
          `a run writes ${whole} bytes, and ${bytes} with compactHistory; the target is ${WRITES_TARGET_BYTES}`,
        );
        if (bytes > WRITES_TARGET_BYTES) process.exitCode = 1;
      }
      if (!only.includes('idle') && !only.includes('scrape')) return;
      await fillJobs(client);
      if (only.includes('idle')) await measureIdle(client);
      if (!only.includes('scrape')) return;
      const { none, first, later } = await measureScrapes(cluster);
      console.log(`with ${JOBS} jobs and ${PARTITIONS} partitions:`);
      report('  longest stall in a second without a scrape', none.stallsMs);
      for (const [label, { stallsMs, durationsMs }] of [
        ['first', first],
        ['later', later],
      ] as const) {
        report(`  longest stall in a ${label} scrape`, stallsMs, STALL_TARGET_MS);
        report(`  duration of a ${label} scrape`, durationsMs);
      }
    });
}

function report(what: string, timesMs: readonly number[], targetMs = Infinity): void {
  const worstMs = Math.max(...timesMs);
  const verdict = worstMs > targetMs ? `; MISSES the target of ${targetMs} ms` : '';
  console.log(
    `${what}: median ${summarize(timesMs).p50.toFixed(0)} ms, worst of ${timesMs.length} ${worstMs.toFixed(0)} ms${verdict}`,
  );
  if (worstMs > targetMs) process.exitCode = 1;
}

async function runDelays(client: Latchkey, endpoints: readonly string[]): Promise<readonly number[]> {
  const delays: number[] = [];
  let fromMs = 0;
  const job = await client.cron('requested', distantSchedule(0), () => void delays.push(performance.now() - fromMs));
  for (let round = 0; round < ROUNDS; round += 1) {
    fromMs = performance.now();
    await promisify(execFile)(process.execPath, [builtFile('cli/apps/cli/src/main.js'), 'jobs', 'requested', '--run'], {
      env: { LATCHKEY_ENDPOINTS: endpoints.join(',') },
    });
  }
  await job.stop();
  if (delays.length !== ROUNDS) throw new Error(`${ROUNDS} requests caused ${delays.length} runs`);
  return delays;
}

/** One scheduled run goes back and forth between two clients. */
async function resumeDelays(one: Latchkey, endpoints: readonly string[]): Promise<readonly number[]> {
  await using other = await connect({ endpoints });
  const runs = new EventEmitter();
  const saved = (): Promise<number[]> => once(runs, 'saved', { signal: AbortSignal.timeout(PATIENCE_MS) });
  const soon = new Date(Date.now() + 3_000);
  const schedule = (client: Latchkey): Promise<CronJob> =>
    client.cron(
      'resumed',
      `${soon.getUTCSeconds()} ${soon.getUTCMinutes()} * * * *`,
      async ({ checkpoint, save, signal }) => {
        const [atMs, earlierRuns] = [performance.now(), Number(checkpoint ?? 0)];
        await save(earlierRuns + 1);
        runs.emit('saved', atMs, earlierRuns);
        await once(signal, 'abort');
      },
      { catchUp: true, timeZone: 'UTC', logger: { warn: () => undefined, error: console.error } },
    );
  let [running] = await Promise.all([schedule(one), saved()]);
  const delays: number[] = [];
  for (let round = 1; round <= ROUNDS; round += 1) {
    const waiting = await schedule(round % 2 === 0 ? one : other);
    await delay(500);
    const fromMs = performance.now();
    const [[atMs = NaN, earlierRuns]] = await Promise.all([saved(), running.stop()]);
    if (earlierRuns !== round) throw new Error(`run ${round} resumed from the checkpoint ${earlierRuns}`);
    delays.push(atMs - fromMs);
    running = waiting;
  }
  await running.stop();
  return delays;
}

async function measureIdle(client: Latchkey): Promise<void> {
  const revision = async (): Promise<number> => (await client.kv.range({ key: 'none' })).revision;
  // The last runs release their locks after they have reported their end.
  await delay(2_000);
  const before = await revision();
  await delay(IDLE_MS);
  const writes = (await revision()) - before;
  console.log(`writes of ${JOBS} idle jobs in ${IDLE_MS / 1_000} s: ${writes}`);
  if (writes > 0) process.exitCode = 1;
}
