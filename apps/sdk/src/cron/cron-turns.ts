import { MAX_AHEAD_MS, type JobView } from '@latchkey/job-status';
import { hasCode } from '../errors/latchkey-error.js';
import { untilAborted } from '../jobs/waiting.js';
import { enclosingEntries } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { LockContext } from '../locks/lock-handle.js';
import { HELD_BY_JOBS } from '../locks/self-wait-warning.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import type { CronPresence } from './cron-presence.js';
import { CronRun } from './cron-run.js';
import type { CronStore } from './cron-store.js';
import { decide, type Decision, type Start } from './decision.js';
import { timeOf, type MissedRuns } from './missed-runs.js';
import { RunRecord } from './run-record.js';

const REST_MS = 1_000;

/** `pending`: what was decided may still need a run. */
export type Progress = 'idle' | 'ran' | 'pending';

type Turn = { readonly firedMs: number | null; readonly fireTimeMs: number; readonly waitMs?: number };

/**
 * Takes the job's lock, and does what `decide` says. A run starts only after it has raised the key `cron/<name>` to its fire
 * time by compare-and-set, so no clock decides whether a fire time has run. The lock fences the run's writes.
 */
export class CronTurns {
  lastRun: Record<'fromMs' | 'toMs', number> = { fromMs: 0, toMs: 0 };
  /** The run in this process. It may have lost or released the lock. */
  current: { readonly run: CronRun; readonly over: Promise<unknown> } | null = null;
  /** The fire time that this replica's last turn has claimed, or found claimed. */
  claimedMs: number | null = null;
  /** Resolves when this replica may repeat its own interrupted run. */
  rested: Promise<void> = Promise.resolve();
  #givenUpMs: number | null = null;

  constructor(
    private readonly host: CronHost,
    private readonly job: CronDefinition,
    private readonly store: CronStore,
    private readonly reports: { readonly misses: MissedRuns; readonly presence: CronPresence },
  ) {}

  /** Every replica queues, so that another one takes over if the first dies. */
  take({ firedMs, fireTimeMs, ...limit }: Turn): Promise<Progress> {
    const { client, stopping: signal } = this.host;
    const options = { ...limit, signal, owner: { fireTime: new Date(fireTimeMs) } };
    return client.lock(this.store.keys.claim).run((held) => this.#act(held, firedMs), options);
  }

  /** A shutdown does not wait for a cluster that is out of reach. */
  async unlessStopping<Result extends object>(reading: Promise<Result>): Promise<Result> {
    const result = await untilAborted(reading, this.host.stopping);
    if (result === undefined) throw this.host.stopping.reason;
    return result;
  }

  async #act(held: LockContext, firedMs: number | null): Promise<Progress> {
    const { host, job, store } = this;
    const hold = store.core && enclosingEntries(store.core.queues).at(-1);
    if (hold) HELD_BY_JOBS.add(hold);
    do {
      const view = await this.unlessStopping(store.read(job.catchUp ? null : firedMs));
      const decision = decide(view, job, { nowMs: host.clock.nowMs(), firedMs, service: store.core?.instance?.name });
      this.claimedMs = Math.min(view.claimMs, firedMs ?? Infinity);
      this.#logRefusal(view, decision);
      if (decision?.type !== 'start' || host.stopping.aborted) return 'idle';
      // A replica that would not run the method leaves it to the next in the queue.
      if (this.current !== null || job.isSkippedHere?.() === true) return 'pending';
      const record = await this.#claim(view, decision, hold).catch((error: unknown) => {
        // A retry may find the fire time claimed, and would take it for started.
        if (hasCode(error, 'OUTCOME_UNKNOWN')) this.reports.misses.report(decision.fireTimeMs, error);
        throw error;
      });
      if (record !== 'changed') {
        if (decision.slot === 'run') this.claimedMs = decision.fireTimeMs;
        this.#logStart(view, decision);
        return this.#run({ held, hold, record, fireTimeMs: decision.fireTimeMs });
      }
      held.lock.assertHeld();
    } while (!host.stopping.aborted);
    return 'idle';
  }

  /** Returns null if only the claim could be stored. */
  async #claim(view: JobView, start: Start, hold: HeldEntry | undefined): Promise<RunRecord | 'changed' | null> {
    const { host, job, store } = this;
    const { core } = store;
    let refusal: unknown;
    try {
      const record = core && hold && store.mayRecord && new RunRecord({ host, job, store, core, hold }, view, start);
      if (record) return (await record.begin()) ? record : 'changed';
    } catch (error) {
      if (job.catchUp || start.request || !hasCode(error, 'PERMISSION_DENIED', 'QUOTA_EXCEEDED')) throw error;
      refusal = error;
    }
    if (start.request) throw new Error(`a requested run needs the keys ${store.keys.records} and the real lock`);
    await store.claimWithoutRecord(view, start.fireTimeMs);
    if (hasCode(refusal, 'PERMISSION_DENIED')) store.stopRecording(refusal);
    return null;
  }

  async #run(
    claimed: Omit<ConstructorParameters<typeof CronRun>[0], 'host' | 'job' | 'store' | 'presence'>,
  ): Promise<Progress> {
    const { host, job, store } = this;
    try {
      claimed.held.lock.assertHeld();
      if (!host.areProvidersUp) throw host.stopping.reason;
    } catch (error) {
      this.reports.misses.report(claimed.fireTimeMs, error);
      void claimed.record?.end(
        { outcome: 'interrupted', interruptedBy: host.stopping.aborted ? 'stop' : 'lostLock' },
        error,
      );
      return 'pending';
    }
    const run = new CronRun({ host, job, store, presence: this.reports.presence, ...claimed });
    const fromMs = host.clock.nowMs();
    const over = run.perform().finally(() => {
      // An abandoned run must not make the replica skip the fire time for which it made way.
      this.lastRun = { fromMs, toMs: run.returnedAtMs ?? fromMs };
      this.current = null;
    });
    this.current = { run, over };
    if (await over) return 'ran';
    this.rested = host.clock.sleep(REST_MS, host.stopping);
    return 'pending';
  }

  #logRefusal({ name, claimMs, keys }: JobView, decision: Decision | null): void {
    const { log, clock } = this.host;
    if (claimMs > clock.nowMs() + MAX_AHEAD_MS)
      log.warn(
        `${name} has already run for ${timeOf(claimMs)}; check the replicas' clocks, and delete the key ${keys.claim} to resume earlier`,
      );
    if (decision?.type !== 'giveUp' || decision.fireTimeMs === this.#givenUpMs) return;
    this.#givenUpMs = decision.fireTimeMs;
    log.error(`${name} gives up on ${timeOf(decision.fireTimeMs)}: ${decision.why}`);
  }

  #logStart(view: JobView, { reason, slot, fireTimeMs }: Start): void {
    const { name, claimMs, summary } = view;
    const { log } = this.host;
    const time = timeOf(fireTimeMs);
    if (reason === 'unfinished' && view[slot]?.interruptedBy === 'stop')
      log.log(`${name} resumes ${time}, whose replica was stopped`);
    else if (reason === 'unfinished') log.warn(`${name} repeats ${time}, whose run crashed or lost its lock`);
    if (reason !== 'due' || claimMs === -Infinity) return;
    // Only the claims show a fire time that every replica missed, as when none was up. A pause is no miss.
    const firstMs = this.job.schedule(Math.max(claimMs, summary.missed === null ? (summary.throughMs ?? 0) : 0));
    if (firstMs < fireTimeMs)
      log.warn(`${name} ran on no replica for the fire times from ${timeOf(firstMs)} until ${time}`);
  }
}
