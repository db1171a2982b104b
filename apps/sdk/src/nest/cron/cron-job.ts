import { observeCronRun } from '../../diagnostics/channels.js';
import { hasCode } from '../../errors/latchkey-error.js';
import type { LockContext } from '../../locks/lock-handle.js';
import { checkKeyAccess, checkQueueAccess } from '../application/access.js';
import { callHolding } from '../locks/current-lock.js';
import { logFailure, logger } from '../logging.js';
import type { Task, TaskHost } from '../task.js';
import { sleep, untilAborted } from '../waiting.js';
import { MissedRuns, timeOf } from './missed-runs.js';
import type { Schedule } from './schedule.js';

/** How long a fire time waits for the cluster or for the previous run. */
const MAX_DELAY_MS = 60_000;
/** Timers do not follow a step of the wall clock, so long sleeps are split. */
const MAX_SLEEP_MS = 10_000;
const SKEW_WARNING_MS = 60_000;
const RETRY_DELAY_MS = 1_000;

export type CronContext = LockContext & {
  /** The scheduled time, which is the same on every replica. */
  readonly fireTime: Date;
};

type Job = {
  readonly name: string;
  readonly schedule: Schedule;
  readonly call: (context: CronContext) => unknown;
  /** Whether the method would skip a call, as `@LeaderOnly` does on a follower. */
  readonly isSkippedHere?: () => boolean;
};

/**
 * Runs on every replica. A replica starts the job only after it has raised the key `cron/<name>` to the fire time by compare-and-set,
 * so no clock decides whether a fire time has run. The lock of the same name keeps runs from overlapping and fences their writes.
 */
export class CronJob implements Task {
  readonly label: string;
  readonly #key: string;
  readonly #misses: MissedRuns;
  #lastRun = { fromMs: 0, toMs: 0 };
  #isChecked = false;
  #isRecovering = false;

  constructor(
    private readonly host: TaskHost,
    private readonly job: Job,
  ) {
    this.label = job.name;
    this.#misses = new MissedRuns(job.name);
    this.#key = `cron/${job.name}`;
  }

  async prepare(): Promise<void> {
    await checkQueueAccess(this.host.client, 'locks', this.#key);
    await checkKeyAccess(this.host.client, this.#key);
    this.#isChecked = true;
  }

  async run(): Promise<void> {
    const { stopping, problems } = this.host;
    const { name, schedule } = this.job;
    if (!this.#isChecked) this.#recover(() => problems.untilPassing(this, () => this.prepare()));
    for (let fireMs = schedule(Date.now()); fireMs !== Infinity; fireMs = this.#nextFireMs(fireMs)) {
      while (Date.now() < fireMs && !stopping.aborted)
        await sleep(Math.min(fireMs - Date.now(), MAX_SLEEP_MS), stopping);
      if (!stopping.aborted) await this.#fireWithRetries(fireMs);
      if (stopping.aborted) return this.#misses.flush();
    }
    logger.warn(`${name} has no further fire time`);
  }

  /** A replica that has fallen behind goes on with the latest fire time, unless it was running the job then. */
  #nextFireMs(previousMs: number): number {
    const { name, schedule } = this.job;
    const nowMs = Date.now();
    let nextMs = schedule(Math.max(previousMs, nowMs - MAX_DELAY_MS));
    while (nextMs <= nowMs && schedule(nextMs) <= nowMs) nextMs = schedule(nextMs);
    const wasRunning = this.#lastRun.fromMs < nextMs && nextMs <= this.#lastRun.toMs;
    if (wasRunning) nextMs = schedule(nextMs);
    const firstMs = schedule(previousMs);
    const cause = wasRunning ? 'its previous run had not ended' : 'it was paused or waiting';
    if (firstMs < nextMs)
      logger.warn(`${name} skips the fire times from ${timeOf(firstMs)} to ${timeOf(nowMs)} on this replica: ${cause}`);
    return nextMs;
  }

  /** In the background, so that each fire time that is missed meanwhile is logged. */
  #recover(recovery: () => Promise<void>): void {
    if (this.#isRecovering) return;
    this.#isRecovering = true;
    // It fails only when the client is closed, which the next fire time reports.
    void recovery()
      .catch(() => undefined)
      .finally(() => (this.#isRecovering = false));
  }

  async #fireWithRetries(fireMs: number): Promise<void> {
    const { stopping, problems } = this.host;
    const untilMs = Date.now() + Math.min(MAX_DELAY_MS, this.job.schedule(fireMs) - fireMs);
    while (!stopping.aborted) {
      try {
        await this.#fire(fireMs, Math.max(1, untilMs - Date.now()));
        return this.#misses.flush();
      } catch (error) {
        if (stopping.aborted) return;
        if (hasCode(error, 'CLIENT_CLOSED')) throw error;
        if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED', 'QUOTA_EXCEEDED', 'INVALID_ARGUMENT', 'TOO_LARGE'))
          this.#recover(() => problems.recover(this, error, () => this.prepare()));
        if (Date.now() + RETRY_DELAY_MS >= untilMs) return this.#misses.report(fireMs, error);
      }
      await sleep(RETRY_DELAY_MS, stopping);
    }
  }

  async #fire(fireMs: number, waitMs: number): Promise<void> {
    const { client, stopping } = this.host;
    const fireTime = new Date(fireMs);
    try {
      // Every replica queues, so that another one runs the job if the first dies before it has claimed the fire time.
      await client
        .lock(this.#key)
        .run((held) => this.#claimAndCall({ ...held, fireTime }), { waitMs, signal: stopping, owner: { fireTime } });
    } catch (error) {
      if (!hasCode(error, 'LOCK_WAIT_TIMEOUT')) throw error;
      if ((await this.#lastClaim()).fireMs < fireMs)
        logger.warn(`${this.job.name} skips ${timeOf(fireMs)}: an earlier run still holds its lock`);
    }
  }

  async #claimAndCall(context: CronContext): Promise<void> {
    const { client, stopping } = this.host;
    const { name, call, schedule } = this.job;
    const dueMs = context.fireTime.getTime();
    const { fireMs, revision } = await this.#lastClaim();
    if (fireMs > Date.now() + SKEW_WARNING_MS)
      logger.warn(
        `${name} has already run for ${timeOf(fireMs)}; check the replicas' clocks, and delete the key ${this.#key} to resume earlier`,
      );
    // A replica that would not run the method leaves the fire time to the next in the queue.
    if (fireMs >= dueMs || stopping.aborted || this.job.isSkippedHere?.() === true) return;
    try {
      await client.kv.put(this.#key, timeOf(dueMs), { ifRevision: revision });
    } catch (error) {
      // A retry may find the fire time claimed, and would take it for started.
      if (hasCode(error, 'OUTCOME_UNKNOWN')) this.#misses.report(dueMs, error);
      throw error;
    }
    // Only the claims show a fire time that every replica missed, as when none was up.
    if (revision !== 0 && schedule(fireMs) < dueMs)
      logger.warn(
        `${name} ran on no replica for the fire times from ${timeOf(schedule(fireMs))} until ${timeOf(dueMs)}`,
      );
    try {
      context.lock.assertHeld();
      if (!this.host.areProvidersUp) throw stopping.reason;
    } catch (error) {
      return this.#misses.report(dueMs, error);
    }
    const fromMs = Date.now();
    const run = (): Promise<unknown> => callHolding({ held: context, label: name }, () => call(context));
    await observeCronRun({ name, fireTime: context.fireTime }, run).catch((error: unknown) =>
      logFailure(`${name} failed`, error),
    );
    this.#lastRun = { fromMs, toMs: Date.now() };
  }

  async #lastClaim(): Promise<{ readonly fireMs: number; readonly revision: number }> {
    const { client, stopping } = this.host;
    const entry = await untilAborted(client.kv.get(this.#key), stopping);
    if (entry === undefined) throw stopping.reason;
    if (entry === null) return { fireMs: -Infinity, revision: 0 };
    const fireMs = Date.parse(entry.text());
    if (Number.isNaN(fireMs)) throw new Error(`the key ${this.#key} holds no fire time; delete it or rename the job`);
    return { fireMs, revision: entry.modRevision };
  }
}
