import { hasCode } from '../../errors/latchkey-error.js';
import type { Latchkey } from '../../latchkey.js';
import type { LockContext } from '../../locks/lock-handle.js';
import { callHolding } from '../locks/current-lock.js';
import { logFailure, logger } from '../logging.js';
import { sleep } from '../waiting.js';

/** How long a fire time waits for the cluster or for the previous run. */
const MAX_DELAY_MS = 60_000;
/** Timers do not follow a step of the wall clock, so long sleeps are split. */
const MAX_SLEEP_MS = 10_000;
const SKEW_WARNING_MS = 60_000;

/** Returns the first fire time after the given time, or Infinity. */
export type Schedule = (afterMs: number) => number;
export type CronContext = LockContext & {
  /** The scheduled time, which is the same on every replica. */
  readonly fireTime: Date;
};

type CronJobParts = {
  readonly client: Latchkey;
  readonly stopping: AbortSignal;
  readonly name: string;
  readonly schedule: Schedule;
  readonly call: (context: CronContext) => unknown;
};

/**
 * Runs on every replica. A replica starts the job only after it has raised the key `cron/<name>` to the fire time by compare-and-set,
 * so no clock decides whether a fire time has run. The lock of the same name keeps runs from overlapping and fences their writes.
 */
export class CronJob {
  readonly #key: string;

  constructor(private readonly parts: CronJobParts) {
    this.#key = `cron/${parts.name}`;
  }

  async run(): Promise<void> {
    const { stopping, name, schedule } = this.parts;
    for (let fireMs = schedule(Date.now()); fireMs !== Infinity; fireMs = schedule(Math.max(fireMs, Date.now()))) {
      while (Date.now() < fireMs && !stopping.aborted)
        await sleep(Math.min(fireMs - Date.now(), MAX_SLEEP_MS), stopping);
      if (stopping.aborted) return;
      try {
        await this.#fire(new Date(fireMs));
      } catch (error) {
        if (stopping.aborted || hasCode(error, 'CLIENT_CLOSED')) return;
        logFailure(`${name} was not started here for ${new Date(fireMs).toISOString()}`, error);
      }
    }
  }

  async #fire(fireTime: Date): Promise<void> {
    const { client, stopping, name, schedule } = this.parts;
    // Every replica queues, so that another one runs the job if the first dies before it has claimed the fire time.
    const waitMs = Math.min(MAX_DELAY_MS, schedule(fireTime.getTime()) - fireTime.getTime());
    try {
      await client
        .lock(this.#key)
        .run((held) => this.#claimAndCall({ ...held, fireTime }), { waitMs, signal: stopping, owner: { fireTime } });
    } catch (error) {
      if (!hasCode(error, 'LOCK_WAIT_TIMEOUT')) throw error;
      if ((await this.#lastClaim()).fireMs < fireTime.getTime())
        logger.warn(`${name} skips ${fireTime.toISOString()}: an earlier run still holds its lock`);
    }
  }

  async #claimAndCall(context: CronContext): Promise<void> {
    const { client, name, call } = this.parts;
    const { fireMs, revision } = await this.#lastClaim();
    if (fireMs > Date.now() + SKEW_WARNING_MS)
      logger.warn(
        `${name} has already run for ${new Date(fireMs).toISOString()}; check the replicas' clocks, and delete the key ${this.#key} to resume earlier`,
      );
    if (fireMs >= context.fireTime.getTime()) return;
    await client.kv.put(this.#key, context.fireTime.toISOString(), { ifRevision: revision });
    context.signal.throwIfAborted();
    await callHolding(context, name, () => call(context)).catch((error: unknown) =>
      logFailure(`${name} failed`, error),
    );
  }

  async #lastClaim(): Promise<{ readonly fireMs: number; readonly revision: number }> {
    const entry = await this.parts.client.kv.get(this.#key);
    if (entry === null) return { fireMs: -Infinity, revision: 0 };
    const fireMs = Date.parse(entry.text());
    if (Number.isNaN(fireMs)) throw new Error(`the key ${this.#key} holds no fire time; delete it or rename the job`);
    return { fireMs, revision: entry.modRevision };
  }
}
