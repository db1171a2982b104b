import { withEndpoints } from '@latchkey/text';
import { hasCode } from '../errors/latchkey-error.js';
import { RETRY_DELAY_MS } from '../waiting/backoff.js';
import { GLOBAL_CLOCK, type JobClock } from '../waiting/job-clock.js';
import type { JobLog } from './job-logger.js';
import { untilAborted } from '../waiting/races.js';

/**
 * How long a problem stays listed after its check has passed. The task can still fail again, as over the quota, so this
 * covers its next attempt.
 */
const STABLE_MS = 3_000;

/** The tasks that do not work at the moment, and why. Each cause is logged once and makes the health check fail. */
export class Problems {
  readonly #byTask = new Map<object, string>();
  readonly #clearTimers = new WeakMap<object, NodeJS.Timeout>();

  constructor(
    private readonly stopping: AbortSignal,
    private readonly logger: JobLog,
    private readonly clock: JobClock = GLOBAL_CLOCK,
  ) {}

  get messages(): readonly string[] {
    return [...this.#byTask.values()];
  }

  report(task: { readonly label: string }, error: unknown): void {
    clearTimeout(this.#clearTimers.get(task));
    const message = `${task.label} is not working: ${String(error)}`;
    if (this.#byTask.get(task) !== message) this.logger.error(withEndpoints(message, error));
    this.#byTask.set(task, message);
  }

  clear(task: { readonly label: string }): void {
    if (this.#byTask.delete(task)) this.logger.log(`${task.label} is working again`);
  }

  /** Reports the error, and resolves when `check` passes or shutdown begins. */
  async recover(task: { readonly label: string }, error: unknown, check: () => Promise<unknown>): Promise<void> {
    if (this.stopping.aborted) return;
    if (hasCode(error, 'CLIENT_CLOSED')) throw error;
    this.report(task, error);
    await this.clock.sleep(RETRY_DELAY_MS, this.stopping);
    await this.untilPassing(task, check);
  }

  /**
   * Repeats `check` until it passes or shutdown begins. An outage is not reported as the task's problem, because the
   * connection reports it.
   */
  async untilPassing(task: { readonly label: string }, check: () => Promise<unknown>): Promise<void> {
    const { stopping } = this;
    while (!stopping.aborted) {
      try {
        await untilAborted(check(), stopping);
        if (!stopping.aborted && this.#byTask.has(task))
          this.#clearTimers.set(task, setTimeout(() => this.clear(task), STABLE_MS).unref());
        return;
      } catch (error) {
        if (hasCode(error, 'CLIENT_CLOSED')) throw error;
        if (!isOutage(error)) this.report(task, error);
      }
      await this.clock.sleep(RETRY_DELAY_MS, stopping);
    }
  }
}

export const isOutage = (error: unknown): boolean =>
  hasCode(error, 'UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN', 'SESSION_LOST');
