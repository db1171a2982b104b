import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Latchkey } from '@latchkey/sdk';
import type { Tally } from '../tally.js';
import { effectsFile, PLAIN_JOB, readRuns, RESUMED_JOB, type SoakJob } from './effects.js';
import { checkPeriod, checkRuns, type HistoryEntry } from './guarantees.js';

const JOBS: readonly SoakJob[] = [PLAIN_JOB, RESUMED_JOB];
/** A session that a fault has ended keeps its locks for a TTL of 10 s. */
const RECOVERY_MS = 15_000;

/** What the audit must have seen for its checks to mean anything. */
export const CRON_KINDS: readonly string[] = [
  ...JOBS.flatMap(({ name }) => ['finished', 'stop', 'crash'].map((end) => `job ${name}, ${end}`)),
  `job ${RESUMED_JOB.name}, from a checkpoint`,
];

/** Compares what the replicas did with the guarantees, and with each job's history while that still has the entries. */
export class CronAudit {
  /** By job, the first fire time that has not been checked. */
  private readonly uncheckedMs = new Map<string, number>();

  constructor(
    private readonly out: string,
    private readonly tally: Tally,
    private readonly hadFault: (fromMs: number, toMs: number) => boolean,
  ) {
    writeFileSync(effectsFile(out), '');
  }

  async check(client: Latchkey): Promise<void> {
    // A job that no replica has scheduled yet has no history.
    const started = new Set(readRuns(this.out).map(({ job }) => job));
    for (const job of JOBS.filter(({ name }) => started.has(name))) {
      const events = await client.job(job.name).history();
      writeFileSync(join(this.out, `history-${job.name}.json`), JSON.stringify(events));
      const history = events.flatMap((event): HistoryEntry[] => {
        if (event.kind === 'missed') return [{ ...event, kind: 'missed' }];
        return event.kind === 'run' ? [event] : [];
      });
      for (const violation of this.violationsOf(job, history)) this.tally.check(false, violation);
    }
  }

  private *violationsOf(job: SoakJob, history: readonly HistoryEntry[]): Iterable<string> {
    // Read after the history, so that every run which that shows as ended has written its last record.
    const runs = readRuns(this.out).filter((run) => run.job === job.name);
    yield* checkRuns(job, runs);
    const latestMs = Math.max(...history.filter(({ kind }) => kind === 'run').map((entry) => entry.fireTimeMs));
    const firstMs = this.uncheckedMs.get(job.name) ?? runs[0]?.fireTimeMs ?? Infinity;
    for (let fireTimeMs = firstMs; fireTimeMs < latestMs; fireTimeMs += job.periodMs) {
      const isCalm = !this.hadFault(fireTimeMs - RECOVERY_MS, fireTimeMs + job.periodMs);
      yield* checkPeriod(job, { fireTimeMs, isCalm }, runs, history);
      this.uncheckedMs.set(job.name, fireTimeMs + job.periodMs);
      const count = (what: string): void => this.tally.succeeded(`job ${job.name}, ${what}`);
      const own = runs.filter((run) => run.fireTimeMs === fireTimeMs);
      count(isCalm ? 'period without a fault' : 'period with a fault');
      if (own.length === 0) count('period without a run');
      for (const { departure, isFinished, firstStep } of own) {
        count(departure ?? (isFinished ? 'finished' : 'unfinished'));
        if (firstStep > 0) count('from a checkpoint');
      }
    }
  }
}
