import type { ClientCore } from '../client-core.js';
import { callJob } from '../jobs/call-job.js';
import { isCausedBy } from '../errors/thrown-values.js';
import { logError, maskOf } from '../jobs/failures.js';
import { logTo } from '../jobs/job-logger.js';
import { isOutage } from '../jobs/problems.js';
import { callFunction } from '../locks/call-chain.js';
import type { EntryRequest } from '../locks/entry-request.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import { watchProgress } from '../jobs/progress.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import { Leadership, type RunLeadership } from './leadership.js';

/** One call of `election.run()`: it campaigns and leads in turn. */
export class LeaderRun {
  readonly #stop = new AbortController();
  #entry: HeldEntry | null = null;

  constructor(
    private readonly core: ClientCore,
    private readonly request: EntryRequest,
    private readonly work: (leadership: RunLeadership) => unknown,
    private readonly progressTimeoutMs: number | undefined,
  ) {}

  async run(): Promise<unknown> {
    const { core, request } = this;
    if (!core.work.shutdown.signal.aborted) core.closing.throwIfAborted();
    const causes = [core.work.shutdown.signal, core.closing, request.signal];
    // It waits a moment, so that a caller's loop cannot starve the work that still runs.
    if (causes.some((cause) => cause?.aborted))
      return new Promise<void>((resolve) => core.platform.clock.defer(resolve));
    const stop = (): void => {
      this.#stop.abort(causes.find((cause) => cause?.aborted)?.reason);
      this.#entry?.askToStop(this.#stop.signal.reason);
    };
    for (const cause of causes) listenForAbort(cause, stop);
    const campaign = core.work.add({ name: `election ${request.name}`, endsAtShutdown: true });
    try {
      while (!this.#stop.signal.aborted) {
        const entry = (this.#entry = await this.#campaign());
        const ended = entry && (await this.#lead(entry));
        if (ended !== null) return ended.result;
      }
      return undefined;
    } finally {
      campaign.end();
      for (const cause of causes) stopListening(cause, stop);
    }
  }

  async #campaign(): Promise<HeldEntry | null> {
    const { core, request } = this;
    const { signal } = this.#stop;
    try {
      return await core.queues.acquire({ ...request, signal });
    } catch (error) {
      const isRetried = isOutage(error) && (request.waitMs ?? Infinity) === Infinity;
      if (!signal.aborted && !isRetried) throw error;
      await core.sleeps.sleep(RETRY_DELAY_MS, signal);
      return null;
    }
  }

  #watchProgress(entry: HeldEntry): () => void {
    const { core, progressTimeoutMs: limitMs } = this;
    const timedOut = (error: Error, isAtOnce: boolean): void => {
      logTo(undefined).warn(`${error.message}, and resigns`);
      if (isAtOnce) core.queues.reports.send('failed', entry.parts, limitMs);
      entry.giveUp(error);
    };
    return watchProgress(core.platform.clock, core.sleeps, {
      label: `the leader of ${entry.name}`,
      limitMs,
      signal: entry.signal,
      timedOut,
    });
  }

  /** Null if the term ended without a result. */
  async #lead(entry: HeldEntry): Promise<{ readonly result: unknown } | null> {
    const { core } = this;
    const { name } = this.request;
    // After a pause of the process, the deadline passes before the signal's timer fires.
    const isLost = (): boolean => entry.remainingMs === 0 && !entry.isReleased;
    const leadership = new Leadership(name, entry, core.requests);
    try {
      if (this.#stop.signal.aborted || isLost()) return null;
      const context = Object.assign(leadership, { progress: this.#watchProgress(entry) });
      const running = callFunction(core.work, name, entry, () => callJob(this.work, context));
      entry.whenEnded(
        (loss) => loss && void core.queues.reports.untilReturned(entry.parts, running, this.#stop.signal),
      );
      const result = await running;
      return isLost() ? null : { result };
    } catch (error) {
      if (isCausedBy(entry.signal, error)) return entry.isReleased ? { result: undefined } : null;
      if (!entry.signal.aborted) core.queues.reports.send('failed', entry.parts);
      if (!isLost()) throw error;
      logError(logTo(undefined), `the leader of ${name} failed after it had lost the leadership`, error, maskOf(core));
      return null;
    } finally {
      await leadership[Symbol.asyncDispose]();
    }
  }
}
