import { hasSchedule, type JobView } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { childController, whenAborted } from '../jobs/waiting.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import type { CronPresence } from './cron-presence.js';
import type { CronStore } from './cron-store.js';
import type { CronTurns, Progress } from './cron-turns.js';
import { decide } from './decision.js';
import { RecordWatches, type RecordListener } from './record-watches.js';

const RETRY_DELAY_MS = 1_000;

type Parts = {
  readonly host: CronHost;
  readonly job: CronDefinition;
  readonly store: CronStore;
  readonly presence: CronPresence;
  readonly turns: CronTurns;
  /** Reports a refusal by the cluster. */
  readonly failed: (error: unknown) => void;
};

/** Starts the runs that no timer of this replica announces: requested ones, and with `catchUp` late and unfinished ones. */
export class RecordFollower {
  /** As last read. */
  isPaused = false;
  #woken = new AbortController();
  /** Whether other schedules are about. Only then does it matter that a replica leaves. */
  #isMixed = true;
  #isInStep = false;
  #watch: AbortController | null = null;

  constructor(private readonly parts: Parts) {}

  wake(): void {
    this.#woken.abort();
  }

  /** Resolves when the job has stopped, and its run has ended. The first step waits for `wake`. */
  async follow(core: ClientCore): Promise<void> {
    const { host, failed } = this.parts;
    const life = childController(host.stopping);
    const closing = childController(core.closing);
    void whenAborted(closing.signal).then(() => life.abort());
    for (this.#woken = childController(life.signal); ;) {
      await whenAborted(this.#woken.signal);
      if (life.signal.aborted) return closing.abort();
      this.#woken = childController(life.signal);
      this.#keepWatch(core, life.signal);
      this.#isInStep = true;
      const progress = await this.#step(core).catch((error: unknown): Progress => {
        if (!life.signal.aborted) failed(error);
        return 'pending';
      });
      this.#isInStep = false;
      if (progress === 'pending') await host.clock.sleep(RETRY_DELAY_MS, life.signal);
      if (progress !== 'idle') this.wake();
    }
  }

  #keepWatch(core: ClientCore, signal: AbortSignal): void {
    const { store, job } = this.parts;
    if (store.mayRecord === (this.#watch !== null)) return;
    this.#watch?.abort();
    this.#watch = store.mayRecord ? childController(signal) : null;
    if (this.#watch !== null) void RecordWatches.of(core).follow(job.name, this.#changed, this.#watch.signal);
  }

  readonly #changed: RecordListener = (change) => {
    if (change === null) return this.wake();
    const { job, pause, request, replicas } = this.parts.store.keys;
    const { key, isDeleted } = change;
    if (key === request && !isDeleted) this.parts.turns.current?.run.makeWay();
    if (key === job) this.#isMixed = true;
    const hasLeft = this.#isMixed && isDeleted && key.startsWith(replicas);
    if (hasLeft && this.#isInStep) void this.#repairMeanwhile();
    if (hasLeft || key === request || key === pause || key === job) this.wake();
  };

  /** A step can last as long as a run, and the service may die before the next one. */
  async #repairMeanwhile(): Promise<void> {
    const { host, store, presence } = this.parts;
    if (store.core === undefined || host.stopping.aborted) return;
    try {
      await presence.repair(store.core, await store.readRecords(store.core));
    } catch {
      // The next step tries again, and reports a refusal.
    }
  }

  async #step(core: ClientCore): Promise<Progress> {
    const { host, job, store, presence, turns } = this.parts;
    if (!store.mayRecord) return 'idle';
    // Changes that arrive during the read may not be in it.
    this.#isMixed = true;
    const view = await turns.unlessStopping(store.read());
    this.isPaused = view.pause !== null;
    this.#isMixed = hasOtherSchedules(view, job);
    if (store.mayRecord) await turns.unlessStopping(presence.repair(core, view).then(() => view));
    const decision = decide(view, job, { nowMs: host.clock.nowMs(), firedMs: null, service: core.instance?.name });
    if (decision === null) {
      // A replica that may catch up takes one turn at its start, which also warns of a claim from a wrong clock.
      const isFirst = job.catchUp && turns.claimedMs === null && view.claimMs > -Infinity && !this.isPaused;
      return isFirst ? turns.take({ firedMs: null, fireTimeMs: view.claimMs }) : 'idle';
    }
    // A restored backup must not make a replica start again what it has seen claimed.
    if (decision.type === 'start' && decision.reason === 'due' && decision.fireTimeMs === turns.claimedMs)
      return 'idle';
    if (view.request !== null) turns.current?.run.makeWay();
    await turns.current?.over;
    if (view.request === null) await turns.rested;
    return turns.take({ firedMs: null, fireTimeMs: decision.fireTimeMs });
  }
}

const hasOtherSchedules = ({ schedules, known }: JobView, job: CronDefinition): boolean =>
  [...schedules, ...known.filter(({ untilMs }) => untilMs === null)].some((each) => !hasSchedule(job.schedules, each));
