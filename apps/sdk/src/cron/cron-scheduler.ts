import { latestOrNext } from '@latchkey/job-status';
import { hasCode } from '../errors/latchkey-error.js';
import { isOutage } from '../jobs/problems.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import { MAX_SLEEP_MS } from '../waiting/job-clock.js';
import { untilAborted } from '../waiting/races.js';
import { scopeOf } from './client-adapter.js';
import { checkByWrite } from './clock-checks.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import { CronTurns, type Progress } from './cron-turns.js';
import { isUnstarted } from './decision.js';
import { timeOf } from './missed-runs.js';
import { RecordFollower } from './record-follower.js';

/** How long a fire time waits for the cluster or for the previous run. With `catchUp`, it waits until the next one. */
export const MAX_DELAY_MS = 60_000;

/** One schedule of a job on one replica. It takes a turn at each fire time, and its follower whenever the records ask for one. */
export class CronScheduler {
  readonly label: string;
  readonly turns: CronTurns;
  readonly #follower: RecordFollower | undefined;
  #lastReadMs = -Infinity;
  #isChecked = false;
  #isRecovering = false;

  constructor(
    private readonly host: CronHost,
    private readonly job: CronDefinition,
  ) {
    this.label = job.name;
    const scope = scopeOf(host, job);
    this.turns = new CronTurns(scope);
    this.#follower = scope.presence && new RecordFollower(scope.presence.store, scope.presence, this.turns);
  }

  async prepare(): Promise<void> {
    await this.turns.scope.store.checkAccess();
    this.#isChecked = true;
  }

  /** @param announced is called when the replica has tried to tell the cluster of the job */
  async run(announced: () => void = () => undefined): Promise<void> {
    const { presence, claims } = this.turns.scope;
    if (!this.#isChecked) {
      this.#recover(() => this.host.problems.untilPassing(this, () => this.prepare()));
      if (presence) await untilAborted(checkByWrite(presence.store.core, claims.keys), this.host.stopping);
    }
    const following = this.#follower ? this.#follower.follow(announced, (error) => this.#failed(error)) : announced();
    await Promise.all([this.#followSchedule(), this.#fireLate(), following]);
  }

  /** Runs the fire time that passed just before this replica started, unless another has. With `catchUp`, the follower does. */
  async #fireLate(): Promise<void> {
    const { stopping, clock } = this.host;
    const { schedule, catchUp } = this.job;
    const { turns } = this;
    const nowMs = clock.nowMs();
    const fireMs = latestOrNext(schedule, { afterMs: nowMs - MAX_DELAY_MS, nowMs });
    if (catchUp || fireMs > nowMs) return;
    const untilMs = Math.min(fireMs + MAX_DELAY_MS, schedule(fireMs));
    while (!stopping.aborted) {
      try {
        const view = await turns.unlessStopping(turns.scope.store.read());
        const waitMs = untilMs - clock.nowMs();
        if (waitMs <= 0 || !isUnstarted(view, schedule, fireMs)) return;
        if ((await turns.take({ firedMs: fireMs, fireTimeMs: fireMs, waitMs })) !== 'pending') return;
      } catch (error) {
        // The next fire time reports a lasting failure, and the history shows the miss.
        if (!isOutage(error)) return;
      }
      if (clock.nowMs() + RETRY_DELAY_MS >= untilMs) return;
      await clock.sleep(RETRY_DELAY_MS, stopping);
    }
  }

  async #followSchedule(): Promise<void> {
    const { stopping, log, clock } = this.host;
    const { name, schedule, catchUp } = this.job;
    for (let fireMs = schedule(clock.nowMs()); fireMs !== Infinity;) {
      fireMs = await this.#sleepUntil(fireMs);
      // The process may have slept through several fire times, or spent them on a late run.
      if (catchUp && this.turns.current !== null) await this.turns.current.over;
      if (catchUp && schedule(fireMs) <= clock.nowMs())
        fireMs = latestOrNext(schedule, { afterMs: fireMs, nowMs: clock.nowMs() });
      const isAhead = !stopping.aborted && (await this.#fireWithRetries(fireMs)) === 'ahead';
      if (stopping.aborted) return this.turns.misses.flush();
      if (!isAhead) fireMs = this.#nextFireMs(fireMs);
    }
    log.warn(`${name} has no further fire time`);
  }

  /** Resolves to the fire time that has come. That is an earlier one if a clock that was ahead has been put right. */
  async #sleepUntil(plannedMs: number): Promise<number> {
    const { stopping, clock } = this.host;
    for (let fireMs = plannedMs; ;) {
      const nowMs = clock.nowMs();
      if (nowMs < this.#lastReadMs) fireMs = Math.min(fireMs, this.job.schedule(nowMs));
      this.#lastReadMs = nowMs;
      if (nowMs >= fireMs || stopping.aborted) return fireMs;
      await clock.sleep(Math.min(fireMs - nowMs, MAX_SLEEP_MS), stopping);
    }
  }

  /**
   * The next fire time to run. A replica that has fallen behind goes on with the latest one, unless it was running the
   * job then.
   */
  #nextFireMs(previousMs: number): number {
    const { name, schedule, catchUp } = this.job;
    const { lastRun } = this.turns;
    const nowMs = this.host.clock.nowMs();
    const afterMs = catchUp ? previousMs : Math.max(previousMs, nowMs - MAX_DELAY_MS);
    let nextMs = latestOrNext(schedule, { afterMs, nowMs });
    const wasRunning = lastRun.fromMs < nextMs && nextMs <= lastRun.toMs;
    if (wasRunning && !catchUp) nextMs = schedule(nextMs);
    const firstMs = schedule(previousMs);
    const cause = wasRunning ? 'its previous run had not ended' : 'it was paused or waiting';
    if (firstMs < nextMs && !this.job.runsAll)
      this.host.log.warn(
        `${name} skips the fire times from ${timeOf(firstMs)} to ${timeOf(nowMs)} on this replica: ${cause}`,
      );
    return nextMs;
  }

  #failed(error: unknown): void {
    if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED', 'QUOTA_EXCEEDED', 'INVALID_ARGUMENT', 'TOO_LARGE'))
      this.#recover(() => this.host.problems.recover(this, error, () => this.prepare()));
  }

  /** Runs a recovery in the background, so that each fire time that is missed meanwhile is logged. */
  #recover(recovery: () => Promise<void>): void {
    if (this.#isRecovering) return;
    this.#isRecovering = true;
    // It fails only when the client is closed, which the next fire time reports.
    void Promise.allSettled([recovery()]).then(() => (this.#isRecovering = false));
  }

  async #fireWithRetries(fireMs: number): Promise<'ahead' | void> {
    const { stopping, clock } = this.host;
    const { schedule, catchUp } = this.job;
    const untilMs = catchUp ? schedule(fireMs) : clock.nowMs() + Math.min(MAX_DELAY_MS, schedule(fireMs) - fireMs);
    const isLastTry = (): boolean => clock.nowMs() + RETRY_DELAY_MS >= untilMs;
    while (!stopping.aborted) {
      try {
        const progress = await this.#fire(fireMs, Math.max(1, untilMs - clock.nowMs()));
        if (progress === 'ahead') return progress;
        const isRetried = progress === 'pending' && (catchUp || this.turns.current !== null);
        if (!isRetried || isLastTry()) return this.turns.misses.flush();
      } catch (error) {
        if (stopping.aborted) return;
        if (hasCode(error, 'CLIENT_CLOSED')) throw error;
        this.#failed(error);
        if (isLastTry()) return this.turns.misses.report(fireMs, error);
      }
      await clock.sleep(RETRY_DELAY_MS, stopping);
      if (catchUp && this.turns.current !== null) await this.turns.current.over;
    }
  }

  async #fire(fireMs: number, waitMs: number): Promise<Progress> {
    const { turns } = this;
    const { store, claims } = turns.scope;
    // A paused job takes no lock, and so writes nothing.
    if (this.#follower?.isPaused && (await turns.unlessStopping(store.read())).pause !== null) return 'idle';
    try {
      return await turns.take({ firedMs: fireMs, fireTimeMs: fireMs, waitMs });
    } catch (error) {
      if (!hasCode(error, 'LOCK_WAIT_TIMEOUT')) throw error;
      if (!this.job.runsAll && (await turns.unlessStopping(claims.read())).claimMs < fireMs)
        this.host.log.warn(`${this.job.name} skips ${timeOf(fireMs)}: an earlier run still holds its lock`);
      return 'idle';
    }
  }
}
