import { firstFireTimeIn, MAX_AHEAD_MS, outcomeOf, type JobView } from '@latchkey/job-status';
import { hasCode } from '../errors/latchkey-error.js';
import { untilAborted } from '../waiting/races.js';
import { holdOf, monotonicMsOf, type Hold, type JobScope } from './client-adapter.js';
import { CronRun } from './cron-run.js';
import { decide, type Decision, type Start } from './decision.js';
import type { StoredRun } from './job-storage.js';
import { MissedRuns, timeOf } from './missed-runs.js';
import { endOf } from './run-machine.js';

const REST_MS = 1_000;

/** `pending`: what was decided may still need a run. `early`: its time has not come. `ahead`: the timer went off by a wrong clock. */
export type Progress = 'idle' | 'ran' | 'pending' | 'early' | 'ahead';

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
  rested: Promise<unknown> = Promise.resolve();
  readonly misses: MissedRuns;
  #givenUpMs: number | null = null;
  /** The fire times whose runs threw during this replica's shutdown, and would do so again. */
  readonly #leftToOthers = new Set<number>();

  constructor(readonly scope: JobScope) {
    this.misses = new MissedRuns(scope.job.name, scope.host);
  }

  /** Every replica queues, so that another one takes over if the first dies. */
  take({ firedMs, fireTimeMs, ...limit }: Turn): Promise<Progress> {
    const { host, claims } = this.scope;
    const options = { ...limit, signal: host.stopping, owner: { fireTime: new Date(fireTimeMs) } };
    const sentMs = monotonicMsOf(this.scope);
    return host.client
      .lock(claims.keys.claim)
      .run((held) => this.#act(holdOf(this.scope, held, sentMs), firedMs), options);
  }

  /** A shutdown does not wait for a cluster that is out of reach. */
  async unlessStopping<Result extends object>(reading: Promise<Result>): Promise<Result> {
    const result = await untilAborted(reading, this.scope.host.stopping);
    if (result === undefined) throw this.scope.host.stopping.reason;
    return result;
  }

  async #act(hold: Hold, firedMs: number | null): Promise<Progress> {
    const { host, job, store, service } = this.scope;
    do {
      const view = await this.unlessStopping(store.read(job.catchUp ? null : firedMs));
      const decideNow = (): Decision | null => decide(view, job, { nowMs: host.clock.nowMs(), firedMs, service });
      let decision = decideNow();
      if (decision?.type === 'start' && (await untilAborted(hold.checkClock(), host.stopping))) {
        if (firedMs !== null && firedMs > host.clock.nowMs()) return 'ahead';
        decision = decideNow();
      }
      this.claimedMs = Math.min(view.claimMs, firedMs ?? Infinity);
      this.#logRefusal(view, decision);
      if (decision?.type === 'wait') return 'early';
      if (decision?.type !== 'start' || host.stopping.aborted) return 'idle';
      if (host.shutdown?.draining.aborted && decision.reason !== 'requested') return 'idle';
      if (host.shutdown?.began.aborted && decision.reason === 'retry') return 'idle';
      if (decision.reason === 'unfinished' && this.#leftToOthers.has(decision.fireTimeMs)) return 'idle';
      // A replica that would not run the method leaves it to the next in the queue.
      if (this.current !== null || job.isSkippedHere?.() === true) return 'pending';
      const stored = await hold.begin(view, decision).catch((error: unknown) => {
        // A retry may find the fire time claimed, and would take it for started.
        if (hasCode(error, 'OUTCOME_UNKNOWN')) this.misses.report(decision.fireTimeMs, error);
        throw error;
      });
      if (stored !== null) {
        if (decision.slot === 'run') this.claimedMs = decision.fireTimeMs;
        this.#logStart(view, decision);
        return this.#run(hold, stored, decision);
      }
      hold.context.lock.assertHeld();
    } while (!host.stopping.aborted);
    return 'idle';
  }

  async #run(hold: Hold, stored: StoredRun, start: Start): Promise<Progress> {
    const { fireTimeMs, request } = start;
    const { host } = this.scope;
    try {
      hold.context.lock.assertHeld();
      if (!host.areProvidersUp) throw host.stopping.reason;
    } catch (error) {
      this.misses.report(fireTimeMs, error);
      void stored.end(endOf('startCutShort', host.stopping.aborted ? { stop: 'stop' } : {}), error);
      return 'pending';
    }
    const run = new CronRun(this.scope, hold, stored, start);
    const fromMs = host.clock.nowMs();
    const own = request && host.shutdown?.ownRequest();
    const over = run.perform(request !== undefined, own).finally(() => {
      // An abandoned run must not make the replica skip the fire time for which it made way.
      this.lastRun = { fromMs, toMs: run.returnedAtMs ?? fromMs };
      this.current = null;
    });
    this.current = { run, over };
    if (await over) return 'ran';
    if (host.shutdown?.began.aborted && hold.state() !== 'lost') {
      this.#leftToOthers.add(fireTimeMs);
      // A program that has stopped the job itself expects the outcome from the next replica.
      if (own) own.isLeftToOthers = host.shutdown.draining.aborted || !run.state.shouldMove;
    }
    this.rested = host.clock.sleep(REST_MS, host.stopping);
    return 'pending';
  }

  #logRefusal({ name, claimMs, keys }: JobView, decision: Decision | null): void {
    const { log, clock } = this.scope.host;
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
    const { log } = this.scope.host;
    const time = timeOf(fireTimeMs);
    if (reason === 'unfinished' && view[slot] && outcomeOf(view[slot]) === 'stopped')
      log.log(`${name} resumes ${time}, whose replica was stopped`);
    else if (reason === 'unfinished') log.warn(`${name} repeats ${time}, whose run crashed or lost its lock`);
    if (reason !== 'due' || claimMs === -Infinity) return;
    // Only the claims show a fire time that every replica missed, as when none was up. A pause is no miss.
    const { runsAll, schedule } = this.scope.job;
    const afterMs = runsAll || summary.missed !== null ? claimMs : Math.max(claimMs, summary.throughMs ?? 0);
    // As in the history, each schedule counts only while the job had it. A role that may read only the claim knows no other.
    const firstMs = view.known.length > 0 ? firstFireTimeIn(view, { afterMs, untilMs: fireTimeMs }) : schedule(afterMs);
    if (firstMs < fireTimeMs)
      log.warn(`${name} ran on no replica for the fire times from ${timeOf(firstMs)} until ${time}`);
  }
}
