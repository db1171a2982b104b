import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export type SoakJob = { readonly name: string; readonly periodMs: number; readonly catchUp: boolean };

export const PLAIN_JOB: SoakJob = { name: 'plain', periodMs: 5_000, catchUp: false };
/** Its period leaves time for the lock of a crashed run to expire, and for another replica to finish. */
export const RESUMED_JOB: SoakJob = { name: 'resumed', periodMs: 30_000, catchUp: true };

/** One call of a job's function, as far as it has got. Times are of the machine's wall clock. */
export type Run = {
  readonly job: string;
  readonly pid: number;
  readonly fireTimeMs: number;
  readonly fencingToken: number;
  readonly startedAtMs: number;
  /** The last time at which the SDK said that the run held its lock; 0 if it never did. */
  readonly heldAtMs: number;
  /** The checkpoint that it was given; 0 for none. */
  readonly firstStep: number;
  /** The last step that it completed and, with `catchUp`, saved. */
  readonly step: number;
  readonly isFinished: boolean;
  /** How its replica left during the run. */
  readonly departure: 'stop' | 'crash' | null;
};

export const effectsFile = (out: string): string => join(out, 'cron-runs.jsonl');

/** Synchronous and outside Latchkey, so that the line survives a SIGKILL and any fault of the cluster. */
export function recordRun(out: string, run: Run): void {
  appendFileSync(effectsFile(out), `${JSON.stringify(run)}\n`);
}

/** The last record of each run. */
export function readRuns(out: string): readonly Run[] {
  const lines = readFileSync(effectsFile(out), 'utf8').split('\n').slice(0, -1);
  const records = lines.map((line) => JSON.parse(line) as Run);
  return [...new Map(records.map((run) => [`${run.job} ${run.pid} ${run.startedAtMs}`, run])).values()];
}
