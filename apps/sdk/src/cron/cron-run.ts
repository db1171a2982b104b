import { types } from 'node:util';
import { isFinished, outcomeOf, type RunEnd } from '@latchkey/job-status';
import { observeCronRun } from '../diagnostics/channels.js';
import { hasCode, LockNotHeldError } from '../errors/latchkey-error.js';
import { isCausedBy } from '../errors/thrown-values.js';
import { logError } from '../jobs/failures.js';
import { sleepUntil } from '../waiting/job-clock.js';
import { childController, whenAborted } from '../waiting/races.js';
import { watchUncaughtErrors } from '../jobs/uncaught-errors.js';
import type { Hold, JobScope } from './client-adapter.js';
import type { CronContext } from './cron-definition.js';
import type { Start } from './decision.js';
import type { StoredRun } from './job-storage.js';
import type { OwnRequest } from './own-requests.js';
import { endOf, step, type RunEffect, type RunEvent, type RunState } from './run-machine.js';

/** How long a run without its lock waits for its outcome to be stored, so that `close()` does not come first. */
const OUTCOME_WAIT_MS = 2_000;
/** After a shorter overrun, the skipped fire times are logged when the run ends. */
const TICK_MS = 10_000;

/** Drives `run-machine.ts`: turns signals, timers and the function's result into events, and carries out the effects. */
export class CronRun {
  returnedAtMs: number | null = null;
  state: RunState;
  readonly #attempt: number;
  /** The function's signal. */
  readonly #abort: AbortController;
  /** Ends the run's timers and listeners. */
  readonly #watching = new AbortController();
  #abandon = (): void => undefined;
  /** The function's own promise, and whether that was rejected already when the stop began. */
  #result: Promise<unknown> | undefined;
  #hadThrown: Promise<boolean> | undefined;

  constructor(
    private readonly scope: JobScope,
    private readonly hold: Hold,
    private readonly stored: StoredRun,
    { fireTimeMs, failures = 0 }: Start,
  ) {
    this.#attempt = failures + 1;
    const nextFireMs = scope.job.schedule(Math.max(fireTimeMs, scope.host.clock.nowMs()));
    this.state = { job: scope.job, fireTimeMs, nextFireMs };
    this.#abort = childController(hold.signal);
  }

  /** Resolves to whether the run came to an end that is not repeated. */
  perform(isRequested: boolean, own: OwnRequest | undefined): Promise<boolean> {
    const { job, closing } = this.scope;
    const { stopping, shutdown } = this.scope.host;
    if (job.catchUp) {
      watchUncaughtErrors(this.#watching.signal, () => this.send('uncaught'));
      for (const signal of [stopping, closing]) this.#onStop(signal, 'stopping');
      // A run that a shutdown hook asks for, here or on another replica, must finish. Our own hook also gets its error.
      const isForHook = own?.isDuringShutdown ?? (isRequested && shutdown?.began.aborted);
      if (shutdown && !isForHook) this.#onStop(shutdown.draining, 'stopping');
      if (shutdown && !own?.isDuringShutdown) this.#onStop(shutdown.began, 'shutdown');
    }
    this.#on(closing, () => this.send('closing'));
    this.#after(whenAborted(this.hold.signal), 'lockEnded');
    this.send('started');
    return new Promise((resolve, reject) => {
      this.#abandon = () => resolve(false);
      this.#callAndStore().then(resolve, reject);
    });
  }

  send(type: RunEvent['type']): void {
    const { host, closing } = this.scope;
    // After a frozen process, these can come before the timer that ends the session, and are its result.
    const isBadNews = type === 'timeout' || type === 'threw' || type === 'threwBeforeStop';
    if (isBadNews && this.state.timedOutAtMs === undefined) this.hold.checkSession();
    const lock = this.hold.state();
    const isUnlocked = (type === 'lockEnded' || type === 'releaseIsOld') && this.hold.checkSession();
    const usesCheckpoints = this.stored.saves !== undefined || this.stored.checkpoint !== undefined;
    const canMove = usesCheckpoints && !this.#abort.signal.aborted && !closing.aborted;
    const [state, ...effects] = step(this.state, { type, nowMs: host.clock.nowMs(), canMove, lock, isUnlocked });
    this.state = state;
    for (const effect of effects) this.#carryOut(effect);
  }

  #carryOut(effect: RunEffect): unknown {
    const { clock, log, stopping } = this.scope.host;
    const { signal } = this.#watching;
    switch (effect.type) {
      case 'timer':
        return this.#after(clock.sleep(effect.ms, signal), effect.event);
      case 'tickLater':
        return this.scope.sleep(TICK_MS, signal).then((hasSlept) => hasSlept && this.send('tick'));
      case 'makeWayAtNextFireTime':
        return sleepUntil(clock, this.state.nextFireMs, signal).then(() => stopping.aborted || this.send('wanted'));
      case 'warn':
      case 'error':
        return log[effect.type](effect.message);
      case 'abort':
        return this.#abort.abort(effect.reason);
      case 'note':
        return this.stored.note(effect.note);
      case 'showStuck':
        return this.scope.presence?.showStuck(effect.fireTimeMs);
      case 'detach':
        return this.#watching.abort();
      case 'abandon':
        return this.#abandon();
    }
  }

  #after(wait: Promise<unknown>, event: RunEvent['type']): void {
    void wait.then(() => this.#watching.signal.aborted || this.send(event));
  }

  #on(signal: AbortSignal, listener: () => unknown): void {
    if (signal.aborted) return void listener();
    signal.addEventListener('abort', listener);
    void whenAborted(this.#watching.signal).then(() => signal.removeEventListener('abort', listener));
  }

  #onStop(signal: AbortSignal, event: 'shutdown' | 'stopping'): void {
    const isEarlier = signal.aborted;
    this.#on(signal, () => {
      // A run that stops its own job is not interrupted by that.
      if (!isEarlier && this.hold.isCaller()) return;
      // Of the promises that have settled, a race takes the first.
      this.#hadThrown ??= failureOf(Promise.race([this.#result, Promise.resolve()])).then(Boolean);
      this.send(event);
    });
  }

  async #callAndStore(): Promise<boolean> {
    const { host, job, mask } = this.scope;
    const event = { name: job.name, fireTime: new Date(this.state.fireTimeMs) };
    const end = (): RunEnd => this.state.end ?? endOf('skippedBySubscriber');
    const call = (): Promise<void> => this.#call(event.fireTime);
    const failure = await failureOf(observeCronRun(event, () => !isFinished(end()), call));
    const isLogged = outcomeOf(end()) === 'timedOut' && failure?.error === this.#abort.signal.reason;
    if (failure && !isLogged) logError(host.log, `${job.name} failed`, failure.error, mask);
    this.#watching.abort();
    // A save that is still in flight must not bring back the checkpoint that a success deletes.
    if (this.stored.saves) await this.stored.saves;
    const isReleased = this.hold.state() === 'released';
    const recorded = isReleased ? new AbortController() : childController(this.hold.signal);
    void this.stored.end(end(), failure?.error).then(() => recorded.abort());
    // The next holder must find the outcome.
    await (isReleased ? host.clock.sleep(OUTCOME_WAIT_MS, recorded.signal) : whenAborted(recorded.signal));
    return isFinished(end());
  }

  /** Rejects with the error that the run is recorded with. */
  async #call(fireTime: Date): Promise<void> {
    const { host, job } = this.scope;
    const { signal } = this.#abort;
    const { checkpoint } = this.stored;
    const context = { ...this.hold.context, signal, fireTime, attempt: this.#attempt, checkpoint, save: this.#save };
    const thrown = await failureOf(job.call(this.#work, context));
    this.returnedAtMs = host.clock.nowMs();
    this.send(thrown === null ? 'returned' : this.#hadThrown && (await this.#hadThrown) ? 'threwBeforeStop' : 'threw');
    const hasOwnError = thrown !== null && !isCausedBy(signal, thrown.error);
    if (this.state.timedOutAtMs !== undefined && !hasOwnError) throw signal.reason;
    if (thrown !== null && (hasOwnError || !this.state.isHandedOver)) throw thrown.error;
  }

  readonly #work = (context: CronContext): unknown => {
    try {
      const result = this.scope.job.work.call(undefined, context);
      return types.isPromise(result) ? (this.#result = result) : result;
    } catch (error) {
      return (this.#result = Promise.reject(error));
    }
  };

  readonly #save = async (checkpoint: unknown): Promise<void> => {
    const { end, job } = this.state;
    if (end) throw new LockNotHeldError(`the checkpoint was not saved: the run of ${job.name} has ended`);
    const saving = this.stored.save(checkpoint, this.#abort.signal);
    this.send('saving');
    await saving.catch((error: unknown) => {
      if (hasCode(error, 'LOCK_NOT_HELD')) this.send('saveRefused');
      throw error;
    });
  };
}

const failureOf = (promise: Promise<unknown>): Promise<{ readonly error: unknown } | null> =>
  promise.then(
    () => null,
    (error: unknown) => ({ error }),
  );
