import { describeCrashes, type CrashRecord, type FailureRecord } from '@latchkey/contracts';
import { callFunction } from '../locks/call-chain.js';
import { inBackground } from '../waiting/background.js';
import { PARTITION_RUN } from '../diagnostics/channels.js';
import type { PartitionRunEvent, PartitionState } from '../diagnostics/events.js';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import { isCausedBy } from '../errors/thrown-values.js';
import { logError, maskOf, storedError } from '../jobs/failures.js';
import { jsonOf } from '../jobs/records.js';
import { watchProgress } from '../jobs/progress.js';
import { childController, untilAborted, whenAborted } from '../waiting/races.js';
import { fromJsonBytes } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { CLEARED_AFTER_MS } from './blame.js';
import type { CheckpointWriter } from '../jobs/checkpoint-writer.js';
import {
  afterFailure,
  backoffMsOf,
  failureIn,
  LONG_CALL_MS,
  MAX_BACKOFF_MS,
  NO_FAILURES,
  PASS_ON_AFTER_FAILURES,
  passedOnBy,
  recoveryMsOf,
  restartMsOf,
  SLOWEST_FAILURE_MS,
} from './failure-streak.js';
import type { GroupScope } from './group-scope.js';
import type { PartitionContext, PartitionHandler } from './partition-context.js';

/** For the reads before a handler starts. On a narrow link, a repeat would wait behind the checkpoints of all partitions. */
const NO_DEADLINE = { deadlineMs: Number.POSITIVE_INFINITY };
/** A partition is passed on this long before its next call is due, so that another member can make that call. */
const PASS_ON_LEAD_MS = 2_000;
/** How often an owner checks whether the coordinator has shortened a delay. */
const DELAY_CHECK_MS = 5_000;
const CLEAR_RETRY_MS = 1_000;
const STUCK_AFTER_MS = 10_000;

export type RunnerScope = GroupScope & {
  readonly handler: PartitionHandler;
  readonly checkpoints: CheckpointWriter;
  /**
   * The writer of crash records. A writer handles one key for each lock, so they cannot share that of the checkpoints.
   */
  readonly crashRecords: CheckpointWriter;
  readonly failureRecords: CheckpointWriter;
  readonly beginProbation: (cause: FailureRecord) => Promise<unknown>;
  readonly isOnProbation: () => boolean;
  /** A partition has become failing, stuck or delayed, or has ceased to be. */
  readonly troubleChanged: () => void;
};

type Hold = { readonly entry: HeldEntry; readonly signal: AbortSignal };
type CallHooks = Pick<PartitionContext, 'assertHeld' | 'progress'> & { readonly onSaved: () => void };

/** Acquires one partition's lock, and runs the handler under it. */
export class PartitionRunner {
  state: PartitionState = 'waiting';
  /** The latest failures in a row, including those on earlier owners. */
  streak: FailureRecord = NO_FAILURES;
  calledAtMs = 0;
  /** The latest call has saved or returned. */
  hasProgressed = false;
  /** Null while the handler is not working on the partition. */
  context: PartitionContext | null = null;
  #wanted = new AbortController();
  /** An operator has taken the lock away during a delay, in order to end it. */
  #skipsDelay = false;
  #isSuspect = false;
  /** Set when this hold is given up for lack of progress. Resolves when it has been. */
  #givingUp: Promise<void> | null = null;
  /** Settles when every save so far has. */
  #saved: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly scope: RunnerScope,
    readonly name: string,
  ) {}

  get #label(): string {
    return `partition ${JSON.stringify(this.name)} of ${this.scope.keys.group}`;
  }

  /** Runs until `stop`. It calls `ended` synchronously, so that no `resume` can come too late. */
  async run(ended: () => void): Promise<void> {
    const { retrier, core } = this.scope;
    while (!this.#wanted.signal.aborted && !core.closing.aborted) {
      const { signal } = this.#wanted;
      await retrier.repeat(signal, () => this.#own(signal));
    }
    this.#enter('waiting');
    ended();
  }

  stop(reason: unknown): void {
    this.#wanted.abort(reason);
  }

  /** Undoes `stop`. The lock is acquired again only after the present handler has returned. */
  resume(): void {
    if (this.#wanted.signal.aborted) this.#wanted = new AbortController();
  }

  async #own(wanted: AbortSignal): Promise<void> {
    const { core, keys, settings } = this.scope;
    const name = keys.lockOf(this.name);
    const entry = await core.queues.acquire({ space: 'locks', name, owner: settings.owner, signal: wanted });
    const hold = childController(wanted);
    this.#givingUp = null;
    entry.whenEnded((loss) => hold.abort(loss));
    try {
      await this.#work({ entry, signal: hold.signal });
    } finally {
      this.#skipsDelay = this.state === 'delayed' && !wanted.aborted && hold.signal.reason instanceof LockNotHeldError;
      if (hold.signal.aborted || this.state !== 'failing') this.#enter('waiting');
      hold.abort();
      await entry.release().catch(() => undefined);
    }
    // Leaves the coordinator the time to move it.
    if (this.#givingUp !== null) await core.sleeps.sleep(backoffMsOf(this.streak), wanted);
  }

  /** Returns when the hold has ended, or to have the lock acquired again. */
  async #work(hold: Hold): Promise<void> {
    const { core, keys, log } = this.scope;
    const { clock } = core.platform;
    const { signal } = hold;
    const read = async (): Promise<Uint8Array | undefined> =>
      (await core.requests.call({ op: 'get', key: keys.checkpointOf(this.name) }, NO_DEADLINE)).record?.value;
    const failures = core.requests.call({ op: 'get', key: keys.failuresOf(this.name) }, NO_DEADLINE);
    const found = await untilAborted(Promise.all([read(), failures, this.#delayIfSuspect(hold)]), signal);
    let checkpoint = found?.[0];
    this.streak = failureIn(found?.[1].record) ?? NO_FAILURES;
    if (this.streak.failures > 0) this.#enter('failing');
    while (!signal.aborted) {
      // The process may have been paused since the grant.
      hold.entry.assertHeld();
      this.calledAtMs = clock.nowMs();
      this.hasProgressed = false;
      const run = await this.#call(hold, checkpoint);
      if (this.#givingUp !== null) await this.#givingUp;
      if (!('error' in run)) return;
      if (signal.aborted) return logError(log, `${this.#label} failed while stopping`, run.error, maskOf(core));
      const ranMs = clock.nowMs() - this.calledAtMs;
      this.streak = afterFailure(this.streak, {
        ranMs,
        error: storedError(core, run.error),
        hasProgressed: this.hasProgressed,
        isOnProbation: this.scope.isOnProbation(),
        slowestMs: this.scope.settings.workingAfterMs ?? SLOWEST_FAILURE_MS,
      });
      const backoffMs = restartMsOf(this.streak, ranMs);
      logError(log, `${this.#label} failed, and starts again in ${backoffMs / 1_000} s`, run.error, maskOf(core));
      this.#enter('failing');
      const backoff = core.sleeps.sleep(backoffMs, signal);
      const isPassedOn =
        this.streak.failures >= PASS_ON_AFTER_FAILURES && (await untilAborted(this.#passOn(hold, backoffMs), signal));
      // If no other member has taken it, the next call gets a new hold, because a database may be refusing this token.
      if (!(await backoff) || isPassedOn) return;
      checkpoint = await untilAborted(read(), signal);
    }
  }

  /** Asks for another member to make the next call. Returns whether that was stored. */
  async #passOn({ entry, signal }: Hold, backoffMs: number): Promise<boolean> {
    const { core, keys, failureRecords, crashRecords, beginProbation } = this.scope;
    if (this.streak.failures === PASS_ON_AFTER_FAILURES) await beginProbation(this.streak);
    else if (backoffMs > PASS_ON_LEAD_MS) await core.sleeps.sleep(backoffMs - PASS_ON_LEAD_MS, signal);
    if (signal.aborted) return false;
    this.streak = passedOnBy(this.streak, entry.parts.lease.id);
    try {
      // Its holds are too short for `clearIfSurviving`, but its owners have survived it for as long.
      if (this.#isSuspect && backoffMsOf(this.streak) === MAX_BACKOFF_MS)
        await crashRecords.save(entry, keys.crashesOf(this.name), null);
      await failureRecords.save(entry, keys.failuresOf(this.name), this.streak);
    } catch {
      // A cluster that refuses writes, as at its quota, would not grant the lock again. The partition stays `failing` here.
      return false;
    }
    return true;
  }

  /** Passes the partition on at once, because a handler that hangs cannot be called again here. */
  async #giveUp(hold: Hold, error: Error): Promise<void> {
    const { log, settings } = this.scope;
    log.warn(`${error.message}, and is passed on`);
    const failures = Math.max(this.streak.failures + 1, PASS_ON_AFTER_FAILURES);
    this.streak = { ...this.streak, failures, ranMs: Math.ceil(settings.progressTimeoutMs ?? 0), error: error.message };
    this.#enter('failing');
    await untilAborted(this.#passOn(hold, 0), hold.signal);
    hold.entry.giveUp(error);
  }

  async #recover({ entry, signal }: Hold): Promise<void> {
    const { core, keys, failureRecords } = this.scope;
    this.#enter('running');
    if (this.streak.failedOn.length === 0) return;
    this.streak = NO_FAILURES;
    do {
      try {
        return await failureRecords.save(entry, keys.failuresOf(this.name), null);
      } catch {
        // It shows as failing until the next attempt.
      }
    } while ((await core.sleeps.sleep(CLEAR_RETRY_MS, signal)) && this.streak.failedOn.length === 0);
  }

  async #delayIfSuspect(hold: Hold): Promise<void> {
    const { core, keys, log, crashRecords } = this.scope;
    const key = keys.crashesOf(this.name);
    const read = async (): Promise<CrashRecord | null> =>
      jsonOf((await core.requests.call({ op: 'get', key }, NO_DEADLINE)).record);
    let crashes = await read();
    this.#isSuspect = crashes !== null;
    if (crashes === null || hold.signal.aborted) return;
    if (crashes.delayMs > 0) {
      if (!this.#skipsDelay) {
        log.warn(
          `${this.#label} starts in ${Math.ceil(crashes.delayMs / 1_000)} s, because ${describeCrashes(crashes)}`,
        );
        this.#enter('delayed');
        for (let waitedMs = 0; waitedMs < crashes.delayMs; waitedMs += DELAY_CHECK_MS) {
          const stepMs = Math.min(DELAY_CHECK_MS, crashes.delayMs - waitedMs);
          if (!(await core.sleeps.sleep(stepMs, hold.signal))) return;
          // A failed read must not begin the delay again.
          if (crashes.suspects === 1) crashes = (await read().catch(() => null)) ?? crashes;
        }
      }
      // Before the handler starts, because it may end the process at once.
      await crashRecords.save(hold.entry, key, { ...crashes, delayMs: 0 });
    }
    void this.#clearIfSurviving(hold, key);
  }

  /**
   * Clears the partition's crash record once it has run long enough. The owner measures this time, because the cluster
   * cannot tell a process that hangs from one that works.
   */
  async #clearIfSurviving({ entry, signal }: Hold, key: string): Promise<void> {
    const { core, crashRecords } = this.scope;
    while (await core.sleeps.sleep(CLEARED_AFTER_MS, signal)) {
      try {
        entry.assertHeld();
        return await crashRecords.save(entry, key, null);
      } catch {
        // It stays a suspect until the next attempt.
      }
    }
  }

  /** Resolves when the handler has thrown, or has returned and its signal has aborted; and its saves have settled. */
  async #call(hold: Hold, checkpoint: Uint8Array | undefined): Promise<PartitionRunEvent> {
    const { core, keys, handler, settings } = this.scope;
    const call = childController(hold.signal);
    const { signal } = call;
    const run: PartitionRunEvent = { group: keys.group, name: this.name, fencingToken: hold.entry.fencingToken };
    let hasEnded = false;
    const assertHeld = (): void => {
      hold.entry.assertHeld();
      if (hasEnded) throw new LockNotHeldError(`this call of the handler for ${this.#label} has ended`);
    };
    const { clock } = core.platform;
    const recover = (): void => {
      if (this.state === 'failing' && !signal.aborted) void this.#recover(hold);
    };
    const onSaved = (): void => {
      if (hold.signal.aborted) return;
      this.hasProgressed = true;
      if (clock.nowMs() - this.calledAtMs >= LONG_CALL_MS) recover();
    };
    const timers =
      this.state === 'failing'
        ? [
            clock.setTimer(Math.min(recoveryMsOf(this.streak), settings.workingAfterMs ?? Infinity), recover),
            clock.setTimer(LONG_CALL_MS, () => this.hasProgressed && recover()),
          ]
        : [];
    if (timers.length === 0) this.#enter('running');
    let handling: Promise<unknown> = Promise.resolve(); // A subscriber to the start may stop the partition at once.
    signal.addEventListener('abort', () => {
      for (const timer of timers) timer.cancel();
      this.context = null;
      if (!hold.signal.aborted || core.closing.aborted) return;
      this.#enter('stopping');
      void this.#reportIfStuck(handling);
    });
    const timedOut = (reason: Error): void => {
      call.abort(reason);
      this.#givingUp = this.#giveUp(hold, reason).then(() => void this.#reportIfStuck(handling));
    };
    const progress = watchProgress(clock, core.sleeps, {
      label: this.#label,
      limitMs: settings.progressTimeoutMs,
      signal,
      timedOut,
    });
    PARTITION_RUN.start(run);
    handling = handling.then(() => {
      signal.throwIfAborted();
      const context = (this.context = this.#contextOf({ ...hold, signal }, checkpoint, {
        assertHeld,
        onSaved,
        progress,
      }));
      return inBackground(() => callFunction(core.work, hold.entry.parts.name, hold.entry, () => handler(context)));
    });
    try {
      await handling;
      this.hasProgressed = true;
      if (!signal.aborted) void this.#recover(hold);
      await whenAborted(signal);
    } catch (error) {
      if (!isCausedBy(signal, error)) run.error = error;
      // Stops the timers and subscriptions that the handler has left behind.
      call.abort(error);
    }
    hasEnded = true;
    await untilAborted(this.#saved, hold.entry.signal);
    PARTITION_RUN.end(run);
    return run;
  }

  #contextOf(
    { entry, signal }: Hold,
    stored: Uint8Array | undefined,
    { assertHeld, onSaved, progress }: CallHooks,
  ): PartitionContext {
    const { keys, checkpoints } = this.scope;
    const { name } = this;
    const key = keys.checkpointOf(name);
    const save = async (checkpoint: unknown): Promise<void> => {
      assertHeld();
      const saving = checkpoints.save(entry, key, checkpoint);
      this.#saved = Promise.allSettled([this.#saved, saving]).then(() => undefined);
      await saving;
      onSaved();
    };
    try {
      const checkpoint = stored === undefined ? undefined : fromJsonBytes(stored);
      return { name, signal, fencingToken: entry.fencingToken, checkpoint, save, assertHeld, progress };
    } catch (cause) {
      throw new Error(`the checkpoint in the key ${key} is not JSON; correct or delete it`, { cause });
    }
  }

  async #reportIfStuck(handling: Promise<unknown>): Promise<void> {
    const { core, log } = this.scope;
    if (!(await core.sleeps.outlasts(handling, STUCK_AFTER_MS))) return;
    log.warn(`${this.#label} is stuck: its handler must return when its signal aborts`);
    this.#enter('stuck');
  }

  #enter(state: PartitionState): void {
    const isTrouble = [this.state, state].some((each) => each === 'failing' || each === 'stuck' || each === 'delayed');
    this.state = state;
    if (isTrouble) this.scope.troubleChanged();
  }
}
