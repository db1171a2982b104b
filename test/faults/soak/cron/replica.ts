import { once } from 'node:events';
import { connect, type CronContext } from '@latchkey/sdk';
import { rest } from '../tally.js';
import { PLAIN_JOB, recordRun, RESUMED_JOB, type Run, type SoakJob } from './effects.js';

const STEPS = 4;
const STEP_MS = 250;
const DEPARTURE_STEP = 2;
const CYCLE_SECONDS = 90;
/** By job and second of the cycle: the replica that starts this fire time leaves in the middle of its run. */
const DEPARTURES: Readonly<Record<string, Run['departure']>> = {
  'resumed 0': 'stop',
  'plain 15': 'crash',
  'resumed 30': 'crash',
  'plain 70': 'stop',
};

/** Schedules both jobs until a run makes this process stop them, or kills it. */
export async function runReplica(endpoints: readonly string[], out: string): Promise<void> {
  await using client = await connect({ endpoints, clientName: 'cron replica' });
  const stop = new AbortController();
  const stopped = once(stop.signal, 'abort');
  const jobs = await Promise.all(
    [PLAIN_JOB, RESUMED_JOB].map((job) => {
      const run = (context: CronContext<number>): Promise<void> => work(job, context, out, stop);
      return client.cron(job.name, `*/${job.periodMs / 1_000} * * * * *`, run, { catchUp: job.catchUp });
    }),
  );
  await stopped;
  await Promise.all(jobs.map((job) => job.stop()));
}

async function work(job: SoakJob, context: CronContext<number>, out: string, stop: AbortController): Promise<void> {
  const { fencingToken, lock, signal, checkpoint = 0 } = context;
  const fireTimeMs = context.fireTime.getTime();
  let run: Run = {
    job: job.name,
    pid: process.pid,
    fireTimeMs,
    fencingToken,
    startedAtMs: Date.now(),
    heldAtMs: 0,
    firstStep: checkpoint,
    step: checkpoint,
    isFinished: false,
    departure: null,
  };
  const record = (change: Partial<Run>): void => {
    // The time is read first, so that a pause of this process cannot pass for a longer hold.
    const nowMs = Date.now();
    run = { ...run, ...change, heldAtMs: lock.remainingMs > 0 ? nowMs : run.heldAtMs };
    recordRun(out, run);
  };
  record({});
  for (let step = checkpoint + 1; step <= STEPS; step += 1) {
    await rest(STEP_MS, signal);
    if (signal.aborted) return record({});
    if (job.catchUp) await context.save(step);
    record({ step });
    const departure = DEPARTURES[`${job.name} ${(fireTimeMs / 1_000) % CYCLE_SECONDS}`];
    if (step !== DEPARTURE_STEP || departure === undefined) continue;
    record({ departure });
    if (departure === 'crash') process.kill(process.pid, 'SIGKILL');
    stop.abort();
  }
  record({ isFinished: true });
}
