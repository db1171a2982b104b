import type { ClientCore, Lock } from '@latchkey/sdk-core';
import type { LockBelief } from '../invariants/client-beliefs.js';
import { hasSingleIncidents, timedHoldsWaitMs } from '../plan.js';
import { SdkClient, type ClientWorld } from './sdk-client.js';

const HOLD_MS = { min: 5, max: 1_500 };
const POLL_MS = 150;
const PATIENCE_MS = { min: 200, max: 6_000 };
const MEAN_THINK_MS = 200;
/** With the `clientPause` fault, the probability that a holder is paused for longer than its lease's TTL. */
const PAUSE_CHANCE = 0.2;
/** The probability that the client aborts its wait. */
const ABORT_CHANCE = 0.15;
/** The probability that the client tries once without waiting. */
const TRY_CHANCE = 0.15;

export type LockClientOptions = {
  readonly lockCount: number;
  /** Whether the client may be paused while it holds a lock. */
  readonly pauses: boolean;
  readonly onGranted: () => void;
};

/** Repeatedly acquires, holds and releases a lock. Sometimes aborts a wait, or is paused while holding the lock. */
export class LockClient {
  private held: Lock | null = null;

  constructor(
    private readonly context: ClientWorld,
    readonly sdk: SdkClient,
    private readonly options: LockClientOptions,
  ) {}

  /** The lock that the SDK says it holds, now. */
  get belief(): LockBelief | null {
    const { held, sdk } = this;
    if (held === null) return null;
    return {
      client: sdk.options.name,
      lock: `locks/${held.name}`,
      fencingToken: held.fencingToken,
      remainingMs: held.remainingMs,
      toleranceMs: sdk.toleranceMs,
      isPaused: sdk.machine.process.paused,
      isAborted: held.signal.aborted,
    };
  }

  async run(isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    while (!isOver()) {
      await world.sleep(random.exponential(MEAN_THINK_MS));
      const core = isOver() ? null : await this.sdk.opened();
      if (core === null) continue;
      this.held = await this.acquired(core, String(random.integer(1, this.options.lockCount)));
      if (this.held === null) continue;
      this.options.onGranted();
      await this.hold(this.held, isOver);
      await this.release(this.held);
      this.held = null;
    }
    await this.sdk.close();
  }

  /** Returns null if the attempt failed or was aborted. */
  private async acquired(core: ClientCore, name: string): Promise<Lock | null> {
    const { world, random } = this.context;
    // A wait that runs out during a takeover rightly fails.
    const extraMs = hasSingleIncidents(world.plan)
      ? this.sdk.options.requestTimeoutMs + timedHoldsWaitMs(world.plan)
      : 0;
    const waitMs = random.chance(TRY_CHANCE)
      ? 0
      : extraMs + Math.round(random.between(PATIENCE_MS.min, PATIENCE_MS.max));
    const abort = random.chance(ABORT_CHANCE) ? new AbortController() : null;
    if (abort !== null) {
      const { machine } = this.sdk;
      world.queue.schedule(world.nowMs + random.between(0, waitMs), () =>
        machine.process.run(() => abort.abort(WAIT_ABORTED)),
      );
    }
    try {
      const options = abort === null ? { waitMs } : { waitMs, signal: abort.signal };
      return await SdkClient.publicApiOf(core).lock(name).acquire(options);
    } catch (error) {
      if (error !== WAIT_ABORTED) {
        this.sdk.expect(error, ['LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'UNAVAILABLE', 'OVERLOADED', 'CLIENT_CLOSED']);
      }
      return null;
    }
  }

  private async hold(lock: Lock, isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    const { machine, options } = this.sdk;
    const pauses = this.options.pauses && random.chance(PAUSE_CHANCE);
    const holdMs = pauses ? 2 * options.sessionTtlMs : random.between(HOLD_MS.min, HOLD_MS.max);
    const untilMs = world.nowMs + holdMs;
    if (pauses) {
      machine.process.pause();
      world.queue.schedule(untilMs, () => machine.process.resume());
    }
    // A paused client notices a lost lock only after it resumes.
    while (world.nowMs <= untilMs && !isOver() && !lock.signal.aborted) await world.sleep(POLL_MS);
    if (machine.process.paused) await world.sleep(untilMs - world.nowMs);
  }

  private async release(lock: Lock): Promise<void> {
    try {
      await lock.release();
    } catch (error) {
      this.sdk.expect(error, ['UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN']);
    }
  }
}

const WAIT_ABORTED = new Error('called back');
