import { describeCrashes, type CrashRecord } from '@latchkey/contracts';
import { inBackground } from '../background.js';
import { PARTITION_RUN } from '../diagnostics/channels.js';
import type { PartitionRunEvent, PartitionState } from '../diagnostics/events.js';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import { isCausedBy, logError, storedError } from '../jobs/failures.js';
import { jsonOf } from '../jobs/records.js';
import { childController, untilAborted, whenAborted } from '../jobs/waiting.js';
import { fromJsonBytes } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { CLEARED_AFTER_MS } from './blame.js';
import type { CheckpointWriter } from './checkpoint-writer.js';
import type { GroupScope } from './group-scope.js';
import type { PartitionContext, PartitionHandler } from './partition-context.js';

const FIRST_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 60_000;
/** A handler counts as failing until a retry has returned, or has run this much longer than the call that failed. */
const RECOVERED_AFTER_MS = 10_000;
const STUCK_AFTER_MS = 10_000;

export type RunnerScope = GroupScope & {
  readonly handler: PartitionHandler;
  readonly checkpoints: CheckpointWriter;
  /**
   * The writer of crash records. A writer handles one key for each lock, so they cannot share that of the checkpoints.
   */
  readonly crashRecords: CheckpointWriter;
  /** A partition has become failing, stuck or delayed, or has ceased to be. */
  readonly troubleChanged: () => void;
};

type Hold = { readonly entry: HeldEntry; readonly signal: AbortSignal };

/** Acquires one partition's lock, and runs the handler under it. */
export class PartitionRunner {
  state: PartitionState = 'waiting';
  /** Why the handler last failed. */
  error = '';
  /** Null while the handler is not working on the partition. */
  context: PartitionContext | null = null;
  #wanted = new AbortController();
  /** An operator has taken the lock away during a delay, in order to end it. */
  #skipsDelay = false;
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
    entry.whenEnded((loss) => hold.abort(loss));
    try {
      await this.#work({ entry, signal: hold.signal });
    } finally {
      this.#skipsDelay = this.state === 'delayed' && !wanted.aborted && hold.signal.reason instanceof LockNotHeldError;
      this.#enter('waiting');
      await entry.release().catch(() => undefined);
    }
  }

  async #work(hold: Hold): Promise<void> {
    const { core, keys, log } = this.scope;
    const { clock } = core.platform;
    const { signal } = hold;
    const read = async (): Promise<Uint8Array | undefined> =>
      (await core.requests.call({ op: 'get', key: keys.checkpointOf(this.name) })).record?.value;
    let [checkpoint] = (await untilAborted(Promise.all([read(), this.#delayIfSuspect(hold)]), signal)) ?? [];
    let backoffMs = 0;
    let ranMs = 0;
    while (!signal.aborted) {
      // The process may have been paused since the grant.
      hold.entry.assertHeld();
      const startMs = clock.nowMs();
      const run = await this.#call(hold, checkpoint, Math.min(ranMs, MAX_BACKOFF_MS) + RECOVERED_AFTER_MS);
      if (!('error' in run)) return;
      if (signal.aborted) return logError(log, `${this.#label} failed while stopping`, run.error);
      ranMs = clock.nowMs() - startMs;
      if (ranMs > MAX_BACKOFF_MS) [backoffMs, ranMs] = [0, 0];
      backoffMs = Math.min(MAX_BACKOFF_MS, Math.max(FIRST_BACKOFF_MS, backoffMs * 2));
      logError(log, `${this.#label} failed, and starts again in ${backoffMs / 1_000} s`, run.error);
      this.error = storedError(core, run.error);
      this.#enter('failing');
      if (await core.config.sleeps.sleep(backoffMs, signal)) checkpoint = await untilAborted(read(), signal);
    }
  }

  async #delayIfSuspect(hold: Hold): Promise<void> {
    const { core, keys, log, crashRecords } = this.scope;
    const key = keys.crashesOf(this.name);
    const crashes = jsonOf<CrashRecord>((await core.requests.call({ op: 'get', key })).record);
    if (crashes === null || hold.signal.aborted) return;
    if (crashes.delayMs > 0) {
      if (!this.#skipsDelay) {
        log.warn(
          `${this.#label} starts in ${Math.ceil(crashes.delayMs / 1_000)} s, because ${describeCrashes(crashes)}`,
        );
        this.#enter('delayed');
        if (!(await core.config.sleeps.sleep(crashes.delayMs, hold.signal))) return;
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
    while (await core.config.sleeps.sleep(CLEARED_AFTER_MS, signal)) {
      try {
        entry.assertHeld();
        return await crashRecords.save(entry, key, null);
      } catch {
        // It stays a suspect until the next attempt.
      }
    }
  }

  /** Resolves when the handler has thrown, or has returned and its signal has aborted; and its saves have settled. */
  async #call(hold: Hold, checkpoint: Uint8Array | undefined, recoveredMs: number): Promise<PartitionRunEvent> {
    const { core, keys, handler } = this.scope;
    const call = childController(hold.signal);
    const { signal } = call;
    const run: PartitionRunEvent = { group: keys.group, name: this.name, fencingToken: hold.entry.fencingToken };
    let hasEnded = false;
    const assertHeld = (): void => {
      hold.entry.assertHeld();
      if (hasEnded) throw new LockNotHeldError(`this call of the handler for ${this.#label} has ended`);
    };
    const timer =
      this.state === 'failing' ? core.platform.clock.setTimer(recoveredMs, () => this.#enter('running')) : null;
    if (timer === null) this.#enter('running');
    signal.addEventListener('abort', () => {
      timer?.cancel();
      this.context = null;
      if (!hold.signal.aborted || core.closing.aborted) return;
      this.#enter('stopping');
      void this.#reportIfStuck(handling);
    });
    PARTITION_RUN.start(run);
    const handling = Promise.resolve().then(() => {
      signal.throwIfAborted();
      const context = (this.context = this.#contextOf({ ...hold, signal }, checkpoint, assertHeld));
      return inBackground(() => handler(context));
    });
    try {
      await handling;
      if (!signal.aborted) this.#enter('running');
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

  #contextOf({ entry, signal }: Hold, stored: Uint8Array | undefined, assertHeld: () => void): PartitionContext {
    const { keys, checkpoints } = this.scope;
    const { name } = this;
    const key = keys.checkpointOf(name);
    const save = async (checkpoint: unknown): Promise<void> => {
      assertHeld();
      const saving = checkpoints.save(entry, key, checkpoint);
      this.#saved = Promise.allSettled([this.#saved, saving]).then(() => undefined);
      await saving;
    };
    try {
      const checkpoint = stored === undefined ? undefined : fromJsonBytes(stored);
      return { name, signal, fencingToken: entry.fencingToken, checkpoint, save, assertHeld };
    } catch (cause) {
      throw new Error(`the checkpoint in the key ${key} is not JSON; correct or delete it`, { cause });
    }
  }

  async #reportIfStuck(handling: Promise<unknown>): Promise<void> {
    const { core, log } = this.scope;
    if (!(await core.config.sleeps.outlasts(handling, STUCK_AFTER_MS))) return;
    log.warn(`${this.#label} is stuck: its handler must return when its signal aborts`);
    this.#enter('stuck');
  }

  #enter(state: PartitionState): void {
    const isTrouble = [this.state, state].some((each) => each === 'failing' || each === 'stuck' || each === 'delayed');
    this.state = state;
    if (isTrouble) this.scope.troubleChanged();
  }
}
