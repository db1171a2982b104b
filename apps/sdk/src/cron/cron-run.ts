import { types } from 'node:util';
import { observeCronRun } from '../diagnostics/channels.js';
import { hasCode, LockNotHeldError, PermissionDeniedError, UnavailableError } from '../errors/latchkey-error.js';
import { isCausedBy, logError, maskOf } from '../jobs/failures.js';
import { sleepUntil } from '../jobs/job-clock.js';
import { childController, untilAborted, whenAborted } from '../jobs/waiting.js';
import { enclosingFrames } from '../locks/call-chain.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { LockContext } from '../locks/lock-handle.js';
import { watchUncaughtErrors } from '../partitions/uncaught-errors.js';
import type { CronContext, CronDefinition, CronHost } from './cron-definition.js';
import type { CronPresence } from './cron-presence.js';
import type { CronStore } from './cron-store.js';
import { timeOf } from './missed-runs.js';
import type { RunEnd, RunRecord } from './run-record.js';

/** How long a run without its lock waits for its outcome to be stored, so that `close()` does not come first. */
const OUTCOME_WAIT_MS = 2_000;
/** How long a function gets to return after an operator has taken its lock, and after any other loss. */
const UNLOCKED_WAIT_MS = 1_000;
const LOST_WAIT_MS = 10_000;
/** After a shorter overrun, the skipped fire times are logged when the run ends. */
const OVERDUE_CHECK_MS = 10_000;
/** A stop this soon after an uncaught exception is a crash, or a run that causes them would be repeated without end. */
const UNCAUGHT_MS = 30_000;

type Parts = {
  readonly host: CronHost;
  readonly job: CronDefinition;
  readonly store: CronStore;
  readonly presence: CronPresence;
  readonly held: LockContext;
  /** Undefined if a test has replaced the lock. */
  readonly hold: HeldEntry | undefined;
  /** Null if the replica could store only the claim. */
  readonly record: RunRecord | null;
  readonly fireTimeMs: number;
};

/** One call of a job's function: its signal, its timeout, and what its end counts as. */
export class CronRun {
  returnedAtMs: number | null = null;
  readonly #lockSignal: AbortSignal;
  /** The function's signal. */
  readonly #abort: AbortController;
  readonly #settled = new AbortController();
  /** Aborts when the function has settled, or the client is closed. It ends the run's timers. */
  readonly #watching: AbortController = childController(this.#settled.signal);
  readonly #isInTheWay = new AbortController();
  #saves: Promise<unknown> | null = null;
  #stop: 'stop' | 'crash' | null = null;
  #hasStarted = false;
  #isAfterStop = false;
  #hasThrownFirst = false;
  #isHandedOver = false;
  #isSaveRefused = false;
  #timedOutAtMs: number | null = null;
  #uncaughtAtMs = -Infinity;

  constructor(private readonly parts: Parts) {
    // A test's double of the lock may pass no signal.
    this.#lockSignal = parts.held.signal ?? new AbortController().signal;
    this.#abort = childController(this.#lockSignal);
  }

  /** Resolves to whether the run came to an end that is not repeated. */
  async perform(): Promise<boolean> {
    const { host, job, store } = this.parts;
    const { signal } = this.#watching;
    if (job.catchUp) {
      watchUncaughtErrors(signal, () => (this.#uncaughtAtMs = host.clock.nowMs()));
      this.#on(host.stopping, () => this.#stopBegan());
    }
    if (store.core !== undefined)
      this.#on(store.core.closing, () => {
        if (job.catchUp) this.#stopBegan();
        this.#watching.abort();
      });
    void this.#enforceTimeout();
    const nextMs = job.schedule(Math.max(this.parts.fireTimeMs, host.clock.nowMs()));
    void this.#warnIfOverdue(nextMs);
    if (job.timeoutMs !== undefined)
      this.#on(this.#lockSignal, () => void (this.#hasLostLock && this.#makeWayAt(nextMs)));
    this.#hasStarted = true;
    const ended = this.#call();
    return (await this.#isAbandoned()) ? false : ended;
  }

  /** Says that other work waits for this run. */
  makeWay(): void {
    this.#isInTheWay.abort();
  }

  #on(signal: AbortSignal, listener: () => void): void {
    if (signal.aborted) return listener();
    signal.addEventListener('abort', listener);
    void whenAborted(this.#watching.signal).then(() => signal.removeEventListener('abort', listener));
  }

  async #call(): Promise<boolean> {
    const { host, job, store, held, hold, record, fireTimeMs } = this.parts;
    const { signal } = this.#abort;
    const fireTime = new Date(fireTimeMs);
    const context: CronContext = { ...held, signal, fireTime, checkpoint: record?.checkpoint, save: this.#save };
    let end: RunEnd = { outcome: 'failed' };
    const call = async (): Promise<void> => {
      const thrown = await job.call(this.#work, context).then(
        () => null,
        (error: unknown) => ({ error }),
      );
      this.returnedAtMs = host.clock.nowMs();
      end = this.#endOf(thrown !== null);
      this.#settled.abort();
      if (end.timedOutAtMs !== undefined && (thrown === null || isCausedBy(signal, thrown.error))) throw signal.reason;
      if (thrown !== null && !(this.#isHandedOver && isCausedBy(signal, thrown.error))) throw thrown.error;
    };
    let failure: unknown;
    await observeCronRun({ name: job.name, fireTime }, () => end.outcome === 'interrupted', call).catch(
      (error: unknown) => {
        failure = error;
        if (end.timedOutAtMs === undefined || error !== signal.reason)
          logError(host.log, `${job.name} failed`, error, store.core && maskOf(store.core));
      },
    );
    this.#settled.abort();
    // A save that is still in flight must not bring back the checkpoint that a success deletes.
    if (this.#saves !== null) await this.#saves;
    const recorded = hold?.isReleased ? new AbortController() : childController(this.#lockSignal);
    void (record?.end(end, failure) ?? Promise.resolve()).then(() => recorded.abort());
    // The next holder must find the outcome.
    await (hold?.isReleased ? host.clock.sleep(OUTCOME_WAIT_MS, recorded.signal) : whenAborted(recorded.signal));
    return end.outcome !== 'interrupted';
  }

  /** Sees the function's own rejection, which reaches `call` too late to tell whether it came before a stop. */
  readonly #work = (context: CronContext): unknown => {
    const { work } = this.parts.job;
    const thrown = (): void => void (this.#hasThrownFirst = !this.#isAfterStop);
    try {
      const result = work(context);
      if (types.isPromise(result)) result.catch(thrown);
      return result;
    } catch (error) {
      thrown();
      throw error;
    }
  };

  /** The lock's signal also aborts when the function releases the lock. */
  get #hasLostLock(): boolean {
    return this.#lockSignal.aborted && this.parts.hold?.isReleased !== true;
  }

  /** After a frozen process, other timers may come before the one that reports the end of the session. */
  get #hasExpired(): boolean {
    const { hold } = this.parts;
    return hold?.isReleased === false && !hold.parts.lease.isLive;
  }

  /** A function may return only because its signal aborted, and may throw only because a shutdown has closed its pool. */
  #endOf(hasThrown: boolean): RunEnd {
    if (this.#timedOutAtMs !== null) return { outcome: 'failed', timedOutAtMs: this.#timedOutAtMs };
    const isLost = this.#hasLostLock || this.#isSaveRefused || (hasThrown && this.#hasExpired);
    const isStopped = this.#stop !== null && !this.#hasThrownFirst;
    if (isLost || this.#isHandedOver || (hasThrown && isStopped))
      return { outcome: 'interrupted', interruptedBy: this.#stop ?? 'lostLock' };
    return { outcome: hasThrown ? 'failed' : 'succeeded' };
  }

  readonly #save = async (checkpoint: unknown): Promise<void> => {
    const { job, store, hold, record } = this.parts;
    if (this.#settled.signal.aborted)
      throw new LockNotHeldError(`the checkpoint was not saved: the run of ${job.name} has ended`);
    // Under a test's double of the lock, no later run could read it.
    if (hold === undefined) return;
    if (record === null)
      throw new PermissionDeniedError(
        `the checkpoint was not saved: this replica could not write ${store.keys.records}`,
      );
    if (!job.catchUp)
      store.warnOnce(
        'save',
        `${job.name} saves checkpoints, but without catchUp only "latchkey jobs --run" resumes a run`,
      );
    const saving = record.save(checkpoint, this.#abort.signal).catch((error: unknown) => {
      this.#isSaveRefused ||= hasCode(error, 'LOCK_NOT_HELD') && !hold.isReleased;
      throw error;
    });
    this.#saves = Promise.allSettled([this.#saves, saving]).then(() => undefined);
    this.#handOver();
    await saving;
  };

  #stopBegan(): void {
    const { host, hold, record } = this.parts;
    // A run that stops its own job is not interrupted by that.
    const isOwnStop = this.#hasStarted && enclosingFrames().some(({ entry }) => entry === hold);
    if (this.#stop !== null || isOwnStop) return;
    this.#stop = host.clock.nowMs() - this.#uncaughtAtMs < UNCAUGHT_MS ? 'crash' : 'stop';
    // Behind the handler of a rejection that has already happened.
    void Promise.resolve().then(() => (this.#isAfterStop = true));
    this.#isAfterStop = !this.#hasStarted;
    if (this.#stop === 'stop') void record?.note({ interruptedBy: 'stop' });
    this.#handOver();
  }

  /** A run that uses checkpoints loses nothing by moving. Any other may finish here, and its signal does not abort. */
  #handOver(): void {
    const { job, record, store } = this.parts;
    const isResumable = this.#saves !== null || record?.checkpoint !== undefined;
    if (this.#stop === null || !isResumable || this.#abort.signal.aborted || store.core?.closing.aborted) return;
    this.#isHandedOver = true;
    this.#abort.abort(new UnavailableError(`this replica is stopping, and another will resume ${job.name}`));
  }

  async #enforceTimeout(): Promise<void> {
    const { host, job, record, fireTimeMs } = this.parts;
    if (job.timeoutMs === undefined) return;
    await host.clock.sleep(job.timeoutMs, this.#watching.signal);
    if (this.#watching.signal.aborted || this.#hasExpired || this.#hasLostLock || this.#isHandedOver) return;
    const message = `${job.name} timed out after ${job.timeoutMs} ms`;
    this.#timedOutAtMs = host.clock.nowMs();
    host.log.error(`${message}; its run for ${timeOf(fireTimeMs)} keeps the lock until the function returns`);
    void record?.note({ timedOutAtMs: this.#timedOutAtMs });
    this.#abort.abort(new DOMException(message, 'TimeoutError'));
  }

  /** It uses the client's timers, because a test that steps through fake ones expects only its function's. */
  async #warnIfOverdue(nextMs: number): Promise<void> {
    const { host, job, store, fireTimeMs } = this.parts;
    const sleep = (): Promise<boolean> | undefined =>
      store.core?.config.sleeps.sleep(OVERDUE_CHECK_MS, this.#watching.signal);
    while ((await sleep()) && !this.#hasLostLock)
      if (host.clock.nowMs() > nextMs)
        return host.log.warn(
          `${job.name} is still running for ${timeOf(fireTimeMs)}, past its fire time ${timeOf(nextMs)}`,
        );
  }

  async #makeWayAt(nextMs: number): Promise<void> {
    const { clock, stopping } = this.parts.host;
    await sleepUntil(clock, nextMs, this.#watching.signal);
    if (!stopping.aborted) this.makeWay();
  }

  /**
   * Resolves to true if the replica should go on although the function has not returned. Programs rely on a function not
   * overlapping itself in one process, so only `timeoutMs` or an operator's unlock or request allows that. After a lost
   * session the function may just be slow, and even with `timeoutMs` the replica waits until a later fire time.
   */
  async #isAbandoned(): Promise<boolean> {
    const { host, job, hold, fireTimeMs } = this.parts;
    const { signal } = this.#watching;
    await untilAborted(whenAborted(this.#lockSignal), signal);
    // A function that has released its lock has not been asked to stop.
    if (!this.#hasLostLock)
      await (job.timeoutMs === undefined ? whenAborted(signal) : host.clock.sleep(job.timeoutMs, signal));
    const isUnlocked = hold?.parts.lease.isLive === true;
    await host.clock.sleep(isUnlocked ? UNLOCKED_WAIT_MS : LOST_WAIT_MS, signal);
    if (!isUnlocked && job.timeoutMs === undefined) await this.#waitAsStuck();
    else if (!isUnlocked) await untilAborted(whenAborted(this.#isInTheWay.signal), signal);
    if (signal.aborted) return false;
    this.#watching.abort();
    host.log.error(
      `${job.name} goes on without its run for ${timeOf(fireTimeMs)}, which lost its lock but has not returned`,
    );
    return true;
  }

  /** Other replicas go on with the job, and their successes would hide that this one does not. */
  async #waitAsStuck(): Promise<void> {
    const { host, job, presence, fireTimeMs } = this.parts;
    const { signal } = this.#watching;
    if (signal.aborted || this.#isInTheWay.signal.aborted) return;
    host.log.warn(
      `${job.name} does not run on this replica while its run for ${timeOf(fireTimeMs)}, which lost its session, has not returned; restart the process, or set timeoutMs to go on beside such a run`,
    );
    presence.showStuck(fireTimeMs);
    await untilAborted(whenAborted(this.#isInTheWay.signal), signal);
    presence.showStuck(null);
  }
}
