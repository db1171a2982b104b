import { once } from 'node:events';
import { hostname } from 'node:os';
import { CORES } from '../../client-internals.js';
import type { Leadership } from '../../elections/leadership.js';
import { hasCode } from '../../errors/latchkey-error.js';
import { checkQueueAccess } from '../../jobs/access.js';
import { isCausedBy } from '../../errors/thrown-values.js';
import { callFunction, chainStore } from '../../locks/call-chain.js';
import { RETRY_DELAY_MS } from '../../waiting/backoff.js';
import { watchProgress } from '../../jobs/progress.js';
import { sleep } from '../../waiting/sleeps.js';
import { RunningWork } from '../../work/running-work.js';
import { callHolding, type HeldLock } from '../locks/current-lock.js';
import { logFailure, logger } from '../logging.js';
import type { Task, TaskHost } from '../task.js';
import { childController, TIMED_OUT, withTimeout } from '../../waiting/races.js';

const SLOW_STOP_MS = 10_000;

/**
 * What a `@LeaderOnly` method receives. Its signal aborts when leadership is lost, when a method of the same election
 * fails, and on shutdown.
 */
export type LeaderContext = HeldLock & {
  readonly leadership: Leadership;
  /** Call it whenever the work has advanced, or has found nothing to do; see `progressTimeoutMs`. */
  readonly progress: () => void;
};
type Term = Omit<LeaderContext, 'progress'>;
/** One object for each decorated method. */
type Limit = { readonly progressTimeoutMs: number | undefined };
type Method = { readonly label: string; readonly call: (context: LeaderContext) => unknown; readonly limit: Limit };

const watchedCalls = chainStore<{ readonly limit: Limit; readonly progress: () => void }>();

/** One application's candidacy in one election, shared by all methods that name it. */
export class Campaign implements Task {
  readonly label: string;
  readonly #methods: Method[] = [];
  readonly #work = new RunningWork();
  /** Of the methods that the module has started in this term. */
  readonly #progress = new Map<Limit, () => void>();
  #context: Term | null = null;
  /** Under `LatchkeyTestingModule`: the leadership for calls before `init`. */
  #beforeStart: Promise<Leadership> | null = null;
  #term: AbortController | null = null;
  /** Resolves when the first attempt has ended. Null until the campaign begins. */
  #firstOutcome: Promise<void> | null = null;
  #onOutcome: () => void = () => undefined;

  constructor(
    private readonly name: string,
    private readonly host: TaskHost,
  ) {
    this.label = `election ${name}`;
  }

  get isLeading(): boolean {
    return this.#context?.signal.aborted === false;
  }

  async prepare(): Promise<void> {
    const core = CORES.get(this.host.client);
    if (core !== undefined) await checkQueueAccess(core, 'elections', this.name);
  }

  onElected(label: string, call: Method['call'], limit: Limit): void {
    this.#methods.push({ label, call, limit });
    // Another method has started the campaign early.
    if (this.#term !== null) this.#startMethod({ label, call, limit }, this.#term);
  }

  async ifLeading(label: string, work: (context: LeaderContext) => Promise<unknown>, limit: Limit): Promise<unknown> {
    const context = this.#context ?? (await this.#contextBeforeFirstTerm(label));
    // After a pause of the process, the deadline passes before the signal's timer fires.
    if (context === null || context.signal.aborted || context.leadership.remainingMs <= 0) return undefined;
    const call = limit.progressTimeoutMs === undefined ? null : childController(context.signal);
    const own = this.#progress.get(limit) ?? this.#watchProgress(label, limit, call?.signal ?? context.signal);
    // The progress of a call through `super` is also that of its override.
    const outer = watchedCalls.getStore();
    const progress = outer?.limit === limit ? () => (own(), outer.progress()) : own;
    const method = (): Promise<unknown> => work({ ...context, progress });
    const running = callFunction(this.host.work.register, this.name, context.leadership, () =>
      call === null ? method() : watchedCalls.run({ limit, progress }, method),
    );
    return this.#work.track(label, call === null ? running : running.finally(() => call.abort(null)));
  }

  #watchProgress(label: string, { progressTimeoutMs: limitMs }: Limit, signal: AbortSignal): () => void {
    const [core, term, context] = [CORES.get(this.host.client), this.#term, this.#context];
    if (core === undefined || term === null || context === null) return () => undefined;
    const timedOut = (error: Error, isAtOnce: boolean): void => {
      logger.warn(`${error.message}, so this replica resigns`);
      if (isAtOnce) core.queues.reports.send('failed', this.#holdOf(context), limitMs);
      term.abort(error);
      // The method may never return.
      void context.leadership[Symbol.asyncDispose]();
    };
    return watchProgress(core.platform.clock, core.sleeps, { label, limitMs, signal, timedOut });
  }

  #holdOf({ fencingToken }: Pick<Term, 'fencingToken'>): { space: 'elections'; name: string; fencingToken: number } {
    return { space: 'elections', name: this.name, fencingToken };
  }

  async #contextBeforeFirstTerm(label: string): Promise<Term | null> {
    const { client, hasStarted, isUnitTest, runsJobs, warnOnce } = this.host;
    if (this.#firstOutcome !== null) {
      // Neither a bootstrap hook nor the only replica of a unit test may skip a call because the election is still in progress.
      if (isUnitTest) await withTimeout(this.#firstOutcome, RETRY_DELAY_MS);
      else if (!hasStarted) await this.#firstOutcome;
      return this.#context;
    }
    if (isUnitTest && runsJobs) {
      const leadership = await (this.#beforeStart ??= client.election(this.name).campaign(null));
      return { signal: leadership.signal, fencingToken: leadership.fencingToken, leadership };
    }
    // Every replica would skip every call.
    if (hasStarted && runsJobs)
      throw new Error(`@LeaderOnly on ${label} needs a singleton provider, so that the start joins ${this.label}`);
    const tooEarly = `this replica is no candidate in ${this.label} yet; a call during the start needs { startEarly: true }, and must come after its provider's onModuleInit`;
    warnOnce(`${label} was skipped, because ${runsJobs ? tooEarly : 'runJobs is false'}`);
    return null;
  }

  /** Campaigns and leads in turn until shutdown. */
  async run(): Promise<void> {
    const { client, stopping, problems } = this.host;
    const value = { host: hostname(), pid: process.pid };
    this.#firstOutcome = new Promise((resolve) => (this.#onOutcome = resolve));
    if (this.#beforeStart !== null) await (await this.#beforeStart).resign();
    // An early campaign first asks without waiting, so that a call learns whether another replica leads.
    for (let limit = this.host.hasStarted ? {} : { waitMs: 0 }; !stopping.aborted; limit = {}) {
      const leadership = await client
        .election(this.name)
        .campaign(value, { ...limit, signal: stopping })
        .catch(async (error: unknown) => {
          this.#onOutcome();
          if (!hasCode(error, 'LOCK_HELD')) await problems.recover(this, error, () => this.prepare());
        });
      if (leadership === undefined) continue;
      const hasFailed = await this.#lead(leadership);
      await leadership[Symbol.asyncDispose]();
      if (hasFailed) await sleep(RETRY_DELAY_MS, stopping);
    }
    this.#onOutcome();
  }

  #startMethod({ label, call, limit }: Method, term: AbortController): void {
    if (!this.#progress.has(limit)) this.#progress.set(limit, this.#watchProgress(label, limit, term.signal));
    this.ifLeading(label, (context) => callHolding({ held: context, label }, () => call(context)), limit).catch(
      (error: unknown) => {
        if (!isCausedBy(term.signal, error)) logFailure(`${label} failed`, error);
        if (!term.signal.aborted && this.#context !== null)
          CORES.get(this.host.client)?.queues.reports.send('failed', this.#holdOf(this.#context));
        term.abort(error);
      },
    );
  }

  /**
   * Resolves when the term is over and its methods have returned. The result is true if one of them ended it by
   * failing.
   */
  async #lead(leadership: Leadership): Promise<boolean> {
    const { stopping } = this.host;
    this.#onOutcome();
    if (stopping.aborted || leadership.remainingMs <= 0) return true;
    const { name, fencingToken } = leadership;
    const term = (this.#term = new AbortController());
    const { signal } = term;
    const ended = once(signal, 'abort');
    const causes = [leadership.signal, stopping];
    const end = (): void => term.abort(causes.find((cause) => cause.aborted)?.reason);
    for (const cause of causes) cause.addEventListener('abort', end);
    this.#context = { signal, fencingToken, leadership };
    this.#progress.clear();
    logger.log(`leading ${name} with fencing token ${fencingToken}`);
    for (const method of this.#methods) this.#startMethod(method, term);
    await ended;
    for (const cause of causes) cause.removeEventListener('abort', end);
    logger.log(`no longer leading ${name}: ${Object(signal.reason).message ?? signal.reason}`);
    void CORES.get(this.host.client)?.queues.reports.untilReturned(
      this.#holdOf(leadership),
      this.#work.settled(),
      stopping,
    );
    if (!stopping.aborted && (await withTimeout(this.#work.settled(), SLOW_STOP_MS)) === TIMED_OUT)
      logger.warn(
        `cannot campaign for ${name} until ${this.#work.labels.join(', ')} returns; it must stop when its signal aborts`,
      );
    await this.#work.settled();
    return !leadership.signal.aborted;
  }
}
