import { despiteCompaction, isJob, pauseJob, readJobHistory, readJobStatus, readJobView } from '@latchkey/job-status';
import { dismissJob, removeJob, resumeJob, runJob } from '@latchkey/job-status';
import type { ControlOptions, JobControlResult, JobEvent, JobRun, JobSource } from '@latchkey/job-status';
import type { DismissOptions, JobStatus, RunJobOptions } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { withControlStore } from '../jobs/sdk-control-store.js';
import { CHECKED_LATER, FLAG, FUNCTION, optionCheck, SIGNAL } from '../options/option-checks.js';
import { invalid } from './cron-options.js';
import { ownRequestsOf } from './own-requests.js';

const WHO = { author: CHECKED_LATER, comment: CHECKED_LATER };
const checkControl = optionCheck<ControlOptions>('job', WHO);
const checkDismiss = optionCheck<DismissOptions>('dismiss', { ...WHO, fireTime: CHECKED_LATER });
const checkRun = optionCheck<RunJobOptions>('run', {
  ...WHO,
  fireTime: CHECKED_LATER,
  ifNeeded: FLAG,
  signal: SIGNAL,
  onProgress: FUNCTION,
});

/**
 * The controls of a cron job: `latchkey.job('invoices')`. The client need not schedule the job itself. For a job that
 * does not exist, `status()` resolves to null, and the other methods reject with the code `NOT_FOUND`.
 */
export class JobHandle {
  constructor(
    readonly name: string,
    private readonly core: ClientCore,
  ) {
    if (typeof name !== 'string' || name === '') throw invalid('name', 'job() needs a name');
  }

  /** What `latchkey jobs` shows. */
  status(): Promise<JobStatus | null> {
    const inspectLock: JobSource['inspectLock'] = (name) =>
      this.core.requests.call({ op: 'lockInspect', space: 'locks', name });
    return withControlStore(this.core, ({ read, nowMs }) =>
      despiteCompaction(async () => {
        const view = await readJobView(read, this.name);
        return isJob(view) ? readJobStatus({ read, inspectLock }, view, nowMs()) : null;
      }),
    );
  }

  /** The last 30 runs, misses and controls, newest first. */
  history(): Promise<readonly JobEvent[]> {
    return withControlStore(this.core, (store) => readJobHistory(store, this.name));
  }

  /**
   * Has one replica run the job now, under its lock, also while it is paused. Resolves when the run has ended or is
   * stuck; check its `outcome`.
   * @throws LatchkeyError with the code `CONFLICT` if no replica can start it, or an earlier request has not ended
   */
  async run(options: RunJobOptions = {}): Promise<JobRun> {
    checkRun(options);
    const requests = ownRequestsOf(this.core);
    const { shutdown } = this.core.work;
    const own = { name: this.name, isDuringShutdown: shutdown.signal.aborted, isLeftToOthers: false };
    requests.add(own);
    const run = withControlStore(this.core, (store) => runJob(store, this.name, options, () => own.isLeftToOthers));
    return run.finally(() => requests.delete(own));
  }

  /** Skips the job's fire times until `resume()`, also after deploys. A run that has started goes on. */
  async pause(options: ControlOptions = {}): Promise<JobControlResult> {
    checkControl(options);
    return withControlStore(this.core, (store) => pauseJob(store, this.name, options));
  }

  /** Ends a pause. With `catchUp`, the latest skipped fire time then runs, and with `'all'` each of them. */
  async resume(options: ControlOptions = {}): Promise<JobControlResult> {
    checkControl(options);
    return withControlStore(this.core, (store) => resumeJob(store, this.name, options));
  }

  /**
   * With `catchUp: 'all'`, takes a failed or missed fire time off the job's problems without running it.
   * @throws LatchkeyError with the code `CONFLICT` if there is none
   */
  async dismiss(options: DismissOptions = {}): Promise<void> {
    checkDismiss(options);
    return withControlStore(this.core, (store) => dismissJob(store, this.name, options));
  }

  /**
   * Forgets a retired job, with its checkpoints. Its history keeps only who removed it.
   * @throws LatchkeyError with the code `CONFLICT` while a replica schedules or runs it
   */
  async remove(options: ControlOptions = {}): Promise<void> {
    checkControl(options);
    return withControlStore(this.core, (store) => removeJob(store, this.name, options));
  }
}
