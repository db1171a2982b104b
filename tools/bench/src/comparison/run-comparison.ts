import type { SystemName } from '../peers/system.js';
import type { ComparisonSettings } from './comparison-settings.js';
import type { Sample } from './quantity.js';
import type { Step, SystemRunner } from './system-process.js';
import { warmUp, type WarmUp } from './warm-up.js';
import { STAGES, type Stage, type Workload } from './workload.js';

/** How long a step may overrun before its system counts as hung. */
const STEP_LIMIT_MS: Readonly<Record<Stage, number>> = {
  everyday: 90_000,
  load: 90_000,
  loss: 90_000,
  replicas: 400_000,
  rest: 400_000,
  sessions: 400_000,
  large: 400_000,
};

const SESSION_STAGES: ReadonlySet<Stage> = new Set(['replicas', 'sessions']);

/** A workload and the systems that run it. */
export type Contest = { readonly workload: Workload; readonly systems: readonly SystemName[] };
export type Failure = { readonly system: SystemName; readonly workload: string; readonly message: string };
export type WarmUpRecord = WarmUp & { readonly system: SystemName; readonly workload: string };

export type ComparisonPlan = {
  readonly contests: readonly Contest[];
  readonly settings: ComparisonSettings;
  readonly launch: (system: SystemName, stage: Stage) => SystemRunner;
  /** Ends the comparison. What is left is reported as failed, with the signal's reason. */
  readonly signal: AbortSignal;
};

export type ComparisonListener = {
  readonly began: (workload: string) => void;
  readonly warmedUp: (record: WarmUpRecord) => void;
  readonly measured: (system: SystemName, samples: readonly Sample[]) => void;
  readonly failed: (failure: Failure) => void;
};

/**
 * Warms up each system, then lets the systems take turns, so that a change in the machine's speed affects them all.
 * A system that fails leaves the workload, and gets a new cluster for the next one.
 */
export async function runComparison(plan: ComparisonPlan, listener: ComparisonListener): Promise<void> {
  for (const stage of STAGES) {
    const contests = plan.contests.filter(({ workload }) => workload.stage === stage).flatMap(separateSessions);
    const runners = new Map<SystemName, SystemRunner>();
    for (const [position, contest] of contests.entries()) {
      await new ContestRun(contest, runners, plan, listener).run();
      const needed = contests.slice(position + 1).flatMap(({ systems }) => systems);
      const finished = [...runners].filter(([system]) => !needed.includes(system));
      await Promise.all(finished.map(([, runner]) => runner.stop()));
      for (const [system] of finished) runners.delete(system);
    }
  }
}

/** Sessions cannot pause for another system's turn, so each system holds them alone. */
function separateSessions(contest: Contest): readonly Contest[] {
  const { workload, systems } = contest;
  return SESSION_STAGES.has(workload.stage) ? systems.map((system) => ({ workload, systems: [system] })) : [contest];
}

class ContestRun {
  readonly #failed = new Set<SystemName>();

  constructor(
    private readonly contest: Contest,
    private readonly runners: Map<SystemName, SystemRunner>,
    private readonly plan: ComparisonPlan,
    private readonly listener: ComparisonListener,
  ) {}

  async run(): Promise<void> {
    const { workload, systems } = this.contest;
    this.listener.began(workload.title);
    await Promise.all(systems.map((system) => this.#step(system, { type: 'start', title: workload.title })));
    for (const system of systems) await this.#warmUp(system);
    const rounds =
      workload.isWarmUpOnly === true ? 0 : Math.min(this.plan.settings.rounds, workload.maxRounds ?? Infinity);
    for (let round = 0; round < rounds; round += 1) {
      // No system always follows the same other one, whose background work may still be running.
      await this.#round(round % 2 === 0 ? systems : systems.toReversed());
    }
    await Promise.all(systems.map((system) => this.#step(system, { type: 'close' })));
  }

  async #round(systems: readonly SystemName[]): Promise<void> {
    const { turnMs = 0, callIntervalMs } = this.contest.workload;
    const measure = async (system: SystemName, startAtMs?: number): Promise<void> => {
      const samples = await this.#turn(system, turnMs, startAtMs);
      if (samples.length > 0) this.listener.measured(system, samples);
    };
    if (callIntervalMs === undefined) {
      for (const system of systems) await measure(system);
      return;
    }
    // By the clock: a process that receives its turn late would otherwise make every call together with the next system.
    const firstAtMs = Date.now() + callIntervalMs;
    await Promise.all(
      systems.map((system, slot) => measure(system, firstAtMs + (slot * callIntervalMs) / systems.length)),
    );
  }

  async #warmUp(system: SystemName): Promise<void> {
    const { warmUpWindowMs, title, isWarmUpOnly } = this.contest.workload;
    if (warmUpWindowMs === undefined) return;
    const rateOfWindow = async (): Promise<number> =>
      (await this.#turn(system, warmUpWindowMs)).find(({ quantity }) => quantity === 'perSecond')?.value ?? 0;
    const { maxWarmUpWindows } = this.plan.settings;
    // The JVM goes on compiling after its rate has seemed steady.
    const minWindows = isWarmUpOnly === true && system === 'zookeeper' ? maxWarmUpWindows : 0;
    const result = await warmUp(rateOfWindow, maxWarmUpWindows, minWindows);
    if (!this.#failed.has(system)) this.listener.warmedUp({ system, workload: title, ...result });
  }

  #turn(system: SystemName, unscaledMs: number, startAtMs?: number): Promise<readonly Sample[]> {
    return this.#step(system, { type: 'turn', durationMs: unscaledMs * this.plan.settings.timeScale, startAtMs });
  }

  /** Returns no samples once the system has failed. */
  async #step(system: SystemName, step: Step): Promise<readonly Sample[]> {
    if (this.#failed.has(system)) return [];
    const { stage, title } = this.contest.workload;
    const limitMs = STEP_LIMIT_MS[stage] + (step.type === 'turn' ? step.durationMs : 0);
    const hung = new AbortController();
    const timer = setTimeout(() => hung.abort(`no result of "${step.type}" after ${limitMs} ms`), limitMs);
    const signal = AbortSignal.any([this.plan.signal, hung.signal]);
    try {
      signal.throwIfAborted();
      const runner = this.runners.get(system) ?? this.plan.launch(system, stage);
      this.runners.set(system, runner);
      return await runner.run(step, signal);
    } catch (error) {
      const cause: unknown = signal.aborted ? signal.reason : error;
      this.#failed.add(system);
      this.listener.failed({
        system,
        workload: title,
        message: cause instanceof Error ? cause.message : String(cause),
      });
      await this.runners.get(system)?.stop();
      this.runners.delete(system);
      return [];
    } finally {
      clearTimeout(timer);
    }
  }
}
