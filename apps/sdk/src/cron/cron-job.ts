import { inBackground } from '../waiting/background.js';
import type { ClientCore } from '../client-core.js';
import { callJob } from '../jobs/call-job.js';
import { logError } from '../jobs/failures.js';
import { jobClockOf } from '../jobs/corrected-clock.js';
import { logTo, type JobLogger } from '../jobs/job-logger.js';
import { Problems } from '../jobs/problems.js';
import { childController, untilAborted } from '../waiting/races.js';
import { callFunction, enclosingEntries, enclosingFrames } from '../locks/call-chain.js';
import { CHECKED_LATER, optionCheck } from '../options/option-checks.js';
import type { StopMode } from '../work/work.js';
import { doNothing } from './claim-storage.js';
import type { CronDefinition, CronFunction, CronHost, CronRetry } from './cron-definition.js';
import { invalid, isDisabled, JOB_RULES, readPolicy } from './cron-options.js';
import { CronScheduler } from './cron-scheduler.js';
import { ownRequestsOf, type OwnRequest } from './own-requests.js';
import { parseSchedule } from './schedule.js';

export type CronOptions = {
  /** An IANA time zone. Default UTC, so that replicas in different zones agree on the fire times. */
  readonly timeZone?: string | undefined;
  /** Runs the latest fire time late if it was missed, and again if a deploy or a crash interrupts it. Default false. */
  readonly catchUp?: boolean | undefined;
  /** Aborts a run's signal after this long, and records the run as timed out. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Calls a run that throws again, for the same fire time and with its checkpoint, on any replica. Default: no retry. */
  readonly retry?: CronRetry | undefined;
  /** Makes a frequent job write far less for each run. Default false. */
  readonly compactHistory?: boolean | undefined;
  /** Does not schedule the job in this process. `cron()` also takes a function, which it calls once. Default false. */
  readonly disabled?: boolean | undefined;
  /** Receives failures and warnings. Default: standard error. */
  readonly logger?: JobLogger | undefined;
};

/** What `cron()` takes, which includes the options of `@CronOnce`. `CronOptions` stays narrow, because programs also read it. */
export type CronCallOptions = Omit<CronOptions, 'disabled' | 'catchUp'> & {
  /** With `'all'`, up to 100 missed fire times run, oldest first, and a failed one is a problem until it is rerun or dismissed. */
  readonly catchUp?: boolean | 'all' | undefined;
  readonly disabled?: boolean | (() => boolean) | undefined;
};

/** A job that this replica schedules. */
export interface CronJob extends AsyncDisposable {
  readonly name: string;
  /**
   * Stops scheduling the job on this replica, and resolves when its current run has ended or been handed over.
   * `shutdown()` does this for every job.
   */
  stop(): Promise<void>;
}

const checkOptions = optionCheck<CronCallOptions>('cron', { ...JOB_RULES, logger: CHECKED_LATER });

export type CronStarter = (
  name: string,
  expression: string,
  work: CronFunction,
  options: CronCallOptions,
) => Promise<CronJob>;

/** Makes `latchkey.cron`. A field with the client would be a cycle, for which `JSON.stringify` throws. */
export function cronStarter(client: CronHost['client'], core: ClientCore): CronStarter {
  const names = new Set<string>();
  return async (name, expression, work, options) => {
    checkOptions(options);
    if (typeof name !== 'string' || name === '') throw invalid('name', 'cron() needs a name');
    // Two jobs with one name would take each other's fire times.
    if (names.has(name)) throw invalid('name', `this client has a job named ${name} already; await its stop() first`);
    if (typeof work !== 'function') throw invalid('work', 'cron() takes a name, a schedule and a function');
    const { timeZone = 'UTC' } = options;
    const log = logTo(options.logger);
    const policy = readPolicy('cron', options);
    if (isDisabled('cron', options)) return { name, stop: doNothing, [Symbol.asyncDispose]: doNothing };
    const job = {
      name,
      schedule: parseSchedule(expression, timeZone, `the schedule of the job ${name}`),
      schedules: [{ expression, timeZone }],
      ...policy,
      work,
      call: callAsWork(core, name),
    };
    const life = childController(core.closing);
    const stopping = life.signal;
    const clock = jobClockOf(core);
    const problems = new Problems(stopping, log, clock);
    const host = { client, clock, log, stopping, problems, areProvidersUp: true };
    const draining = new AbortController();
    const started = core.work;
    const ownRequest = (): OwnRequest | undefined => [...ownRequestsOf(core)].findLast((each) => each.name === name);
    const shutdown = { began: started.shutdown.signal, draining: draining.signal, ownRequest };
    const scheduler = new CronScheduler({ ...host, shutdown }, job);
    const { turns } = scheduler;
    let running = Promise.resolve();
    let withdrawn: Promise<unknown> | undefined;
    const stop = async (): Promise<void> => {
      life.abort();
      await (withdrawn ??= turns.scope.presence?.withdraw().then(() => names.delete(name)));
      // A run that stops its own job would wait for itself.
      if (!enclosingFrames().some(({ entry }) => entry?.parts.name === turns.scope.claims.keys.claim)) await running;
    };
    names.add(name);
    const { signal: ending } = started.ending;
    await untilAborted(scheduler.prepare(), ending).catch(async (error: unknown) => {
      await stop();
      throw error;
    });
    if (ending.aborted) return { name, stop, [Symbol.asyncDispose]: stop };
    await new Promise<void>((announced) => {
      running = inBackground(() => scheduler.run(announced)).catch((error: unknown) => {
        if (!stopping.aborted) logError(log, `${name} has stopped`, error);
      });
    });
    const drain = async (mode: StopMode): Promise<void> => {
      // A hook may wait for the next fire time, and without `catchUp` there is nothing to hand over.
      if (job.catchUp || mode === 'wait') draining.abort();
      await (mode === 'end' ? stop() : turns.current?.over);
    };
    const service = started.add({ name, stop: drain });
    void running.then(() => service.end());
    return { name, stop, [Symbol.asyncDispose]: stop };
  };
}

function callAsWork(core: ClientCore, name: string): CronDefinition['call'] {
  return (work, context) => {
    const entry = enclosingEntries(core.queues).at(-1);
    return callFunction(core.work, entry?.parts.name ?? name, entry, () => callJob(work, context));
  };
}
