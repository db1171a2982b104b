import { ownRequestsOf } from '../cron/own-requests.js';
import { inBackground } from '../waiting/background.js';
import { untilAborted } from '../waiting/races.js';
import type { ClientCore } from '../client-core.js';
import { ClientClosedError, InvalidArgumentError } from '../errors/latchkey-error.js';
import { perClient } from '../jobs/per-client.js';
import { enclosingFrames } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { HELD_BY_JOBS } from '../locks/held-by-jobs.js';
import { HoldState } from '../locks/timed/hold-state.js';
import { DURATION, optionCheck } from '../options/option-checks.js';
import { warnOnce } from '../options/option-warnings.js';
import { SHUTDOWN_WAIT_MS, shuttingDown } from '../locks/lock-waits.js';
import type { Work } from '../work/work.js';

export const DEFAULT_SHUTDOWN_TIMEOUT_MS = 20_000;
/** A shutdown polls, so that locks and requests need not report their ends to it. */
const POLL_MS = 10;
const MAX_NAMES_IN_WARNING = 10;

export type ShutdownOptions = {
  /** How long running work may take before its signal aborts and the call returns. It keeps its locks until it ends. Default 20,000; `Infinity` for no limit. */
  readonly timeoutMs?: number | undefined;
};

export type ShutdownResult = {
  /** The work that still runs, by the name of its lock or election, such as `orders/42` or `cron/invoices`. */
  readonly unfinished: readonly string[];
};

export type HoldFilter = (hold: HeldEntry) => boolean;

const checkOptions = optionCheck<ShutdownOptions>('shutdown', { timeoutMs: DURATION });

/**
 * The two ways to end a client: `inOrder` lets work finish, and `atOnce` aborts it. Either way the session ends only after the last
 * function that runs under it.
 */
export class ClientShutdown {
  static readonly of: (core: ClientCore) => ClientShutdown = perClient((core) => new ClientShutdown(core));
  #result: Promise<ShutdownResult> | undefined;
  #ended: Promise<void> | undefined;
  #admitMs = Infinity;
  /** When the earliest timeout is over. */
  #deadlineMs = Infinity;
  #unfinished: readonly string[] = [];
  /** A shutdown takes a hold from `acquire()` or `campaign()` for running work. `close()` is a way to release it. */
  #keepsHolds = true;
  /** The functions that have asked for the end, and so may be waiting for it. */
  readonly #callers = new WeakSet<Work>();
  /** Aborts when nobody waits for the functions any more. */
  readonly #patience = new AbortController();

  private constructor(private readonly core: ClientCore) {}

  async inOrder(options: ShutdownOptions): Promise<ShutdownResult> {
    const { timeoutMs = DEFAULT_SHUTDOWN_TIMEOUT_MS } = checkOptions(options);
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw new InvalidArgumentError('timeoutMs must be a number of milliseconds, 0 or more', {
        details: { field: 'timeoutMs' },
      });
    if (this.#result === undefined) this.#limitTo(timeoutMs);
    let begin = (): void => undefined;
    // Stored before anything aborts, so that a listener which calls `shutdown()` joins this call.
    this.#result ??= new Promise((resolve) => (begin = () => resolve(this.#drainAndClose(timeoutMs))));
    inBackground(begin);
    return (await this.unlessCaller(this.#result)) ?? { unfinished: [] };
  }

  async atOnce(timeoutMs: number = DEFAULT_SHUTDOWN_TIMEOUT_MS): Promise<void> {
    this.#keepsHolds = false;
    this.#limitTo(timeoutMs);
    await this.unlessCaller(this.#end(timeoutMs));
  }

  /** Settles like `end`. Inside a locked function, which `end` waits for, it resolves when the other functions have ended. */
  async unlessCaller<Result>(end: Promise<Result>): Promise<Result | undefined> {
    const { work, sleeps } = this.core;
    const own = enclosingFrames().filter((frame) => work.has(frame.work));
    if (own.length === 0) return end;
    for (const frame of own) this.#callers.add(frame.work);
    while (this.#lockedWork().some((each) => !this.#callers.has(each)))
      if (!(await sleeps.outlasts(end, POLL_MS))) return end;
    return undefined;
  }

  #limitTo(timeoutMs: number): void {
    this.#deadlineMs = Math.min(this.#deadlineMs, this.core.queues.nowMs() + timeoutMs);
  }

  async #drainAndClose(timeoutMs: number): Promise<ShutdownResult> {
    const { closing, queues } = this.core;
    const startMs = queues.nowMs();
    // A new call gets half of the timeout to finish.
    await this.drain(timeoutMs, timeoutMs / 2);
    if (!closing.aborted) this.#noteUnfinished();
    // If `close()` has cut the shutdown short, the rest of the timeout still applies.
    await this.#end(closing.aborted ? Math.max(0, startMs + timeoutMs - queues.nowMs()) : 0);
    return { unfinished: this.#unfinished };
  }

  /** Aborts the work, and closes the client when it has ended. Resolves then, or when the first time limit is over. */
  #end(timeoutMs: number): Promise<void> {
    const { core } = this;
    const giveUp = (): void => this.#patience.abort(null);
    if (timeoutMs === 0) giveUp();
    let begin = (): void => undefined;
    // Stored before anything aborts, so that a listener joins this call.
    this.#ended ??= new Promise((resolve) => (begin = () => resolve(this.#stopAndClose())));
    inBackground(begin);
    if (timeoutMs > 0 && timeoutMs < Infinity && this.#isInUse())
      void core.sleeps.sleep(timeoutMs, this.#patience.signal).then(giveUp);
    return this.#ended;
  }

  async #stopAndClose(): Promise<void> {
    const { core } = this;
    core.queues.waits.limit(null);
    if (!this.#isInUse()) return core.close(() => this.#deadlineMs);
    core.stop();
    const { signal } = this.#patience;
    // The functions start no others, because no lock is granted any more.
    const functionsEnded = Promise.all(this.#lockedWork().map((each) => each.ended()));
    if (!signal.aborted) {
      const ended = untilAborted(functionsEnded, signal);
      // A function can also become overdue, of which it gives no notice.
      while (this.#lockedWork().length > 0 && (await core.sleeps.outlasts(ended, POLL_MS)));
      this.#noteUnfinished();
    }
    const { session } = core;
    const isNeeded = (): boolean => session?.isLive === true && this.#isInUse();
    if (isNeeded()) return void this.#closeLater(isNeeded);
    await core.close(() => this.#deadlineMs);
  }

  /** The client must not keep the process alive for a function that nothing else will ever wake. */
  async #closeLater(isNeeded: () => boolean): Promise<void> {
    const { core } = this;
    const done = core.platform.unref?.(() => core.requests.awaitsAnswers);
    while (isNeeded() && (await core.sleeps.sleep(POLL_MS)));
    await core.close(() => this.#deadlineMs);
    done?.();
  }

  #noteUnfinished(): void {
    const isCutShort = this.core.closing.aborted;
    const functions = isCutShort ? this.#lockedWork() : this.core.work.all;
    const holds = this.#keepsHolds ? this.#holds().map(({ parts }) => parts) : [];
    const running = [...functions.filter(isOfApplication).map(({ facts }) => facts), ...holds];
    this.#unfinished = [...new Set(running.map(({ name }) => name))];
    if (running.length > 0)
      warnOnce(
        'LATCHKEY_SHUTDOWN_TIMEOUT',
        `${listed(this.#unfinished)} did not end within the shutdown's timeout; a lock stays held until its work or the process ends`,
      );
  }

  #isInUse(): boolean {
    return this.#lockedWork().length > 0 || (this.#keepsHolds && this.#holds().length > 0);
  }

  /**
   * Stops the work and waits for it, but leaves the client open.
   * @param admitMs for how long new calls may get a lock. Once this has been 0, none does any more
   * @param awaits whether to wait for the release of a hold
   */
  async drain(timeoutMs: number, admitMs: number, awaits: HoldFilter = () => true): Promise<void> {
    const { work, queues, requests, sleeps, closing } = this.core;
    if (closing.aborted) return;
    this.#admitMs = Math.min(this.#admitMs, admitMs);
    const startMs = queues.nowMs();
    const elapsedMs = (): number => queues.nowMs() - startMs;
    const earlier = { work: work.all, holds: this.#holds().filter(awaits) };
    const isEarlierRunning = (): boolean =>
      earlier.work.some(({ isRunning }) => isRunning) || earlier.holds.some((entry) => queues.held.has(entry));
    // Earlier work may depend on a new call that lacks its async context.
    queues.waits.limit(() =>
      elapsedMs() < SHUTDOWN_WAIT_MS || isEarlierRunning()
        ? Math.min(SHUTDOWN_WAIT_MS, this.#admitMs - elapsedMs())
        : 0,
    );
    work.shutdown.abort(shuttingDown());
    work.ending.abort(shuttingDown());
    const stopped = new Set<Work>();
    for (let busyAtMs = 0; !closing.aborted && elapsedMs() < timeoutMs;) {
      this.#stopEndlessWork(stopped);
      await sleeps.sleep(POLL_MS, closing);
      if (isEarlierRunning() || this.#isBusy(awaits)) busyAtMs = elapsedMs();
      // A request in flight gets its response, unless the cluster is out of reach or the requests never pause.
      else if (
        !(requests.awaitsAnswers || ownRequestsOf(this.core).size > 0) ||
        elapsedMs() - busyAtMs > SHUTDOWN_WAIT_MS
      )
        return;
    }
  }

  /** Repeated, because a job or a group may still have been starting. */
  #stopEndlessWork(stopped: Set<Work>): void {
    const { work, queues } = this.core;
    for (const each of work.all) {
      if (each.facts.stop === undefined || stopped.has(each)) continue;
      stopped.add(each);
      // The end of the session removes whatever it could not withdraw.
      void Promise.allSettled([each.facts.stop('end')]).then(() => each.end());
    }
    for (const wait of queues.waits.all)
      if (wait.request.space === 'elections') wait.giveUp(new ClientClosedError('this client is shutting down'));
    for (const entry of queues.held) if (entry.parts.space === 'elections') entry.askToStop(work.ending.signal.reason);
  }

  #isBusy(awaits: HoldFilter): boolean {
    const { work, queues } = this.core;
    // A new decorated call counts through its wait or its function, so that refused ones cannot put off the end.
    const hasWork = work.all.some(({ facts }) => facts.tracker === undefined);
    return hasWork || queues.waits.all.size > 0 || this.#holds().some(awaits);
  }

  #lockedWork(): readonly Work[] {
    return this.core.work.all.filter(
      ({ facts: { hold }, isOverdue }) =>
        hold !== undefined && !isOverdue && !(hold instanceof HoldState && hold.isExpired),
    );
  }

  /** The locks and leaderships that callers have not released. Work may go on under each of them. */
  #holds(): readonly HeldEntry[] {
    return [...this.core.queues.held].filter(({ users, parts }) => users > 0 || parts.space === 'elections');
  }
}

/** What runs directly under a job's lock is the SDK's own. */
const isOfApplication = ({ facts: { isFunction, hold } }: Work): boolean =>
  isFunction ?? (hold !== undefined && !HELD_BY_JOBS.has(hold));

function listed(names: readonly string[]): string {
  const quoted = [...new Set(names)].map((name) => JSON.stringify(name));
  const more = quoted.length - MAX_NAMES_IN_WARNING;
  return quoted.slice(0, MAX_NAMES_IN_WARNING).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
