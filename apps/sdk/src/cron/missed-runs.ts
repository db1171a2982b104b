import { withEndpoints } from '@latchkey/text';
import type { CronHost } from './cron-definition.js';

const LOG_INTERVAL_MS = 60_000;

export const timeOf = (ms: number): string => new Date(ms).toISOString();

/** Logs every fire time that a replica could not start: the first at once, and those that follow in one line a minute. */
export class MissedRuns {
  #loggedAtMs = -Infinity;
  #pending: { readonly fromMs: number; readonly toMs: number; readonly error: unknown } | null = null;

  constructor(
    private readonly name: string,
    private readonly host: CronHost,
  ) {}

  report(fireMs: number, error: unknown): void {
    this.#pending = { fromMs: this.#pending?.fromMs ?? fireMs, toMs: fireMs, error };
    if (this.host.clock.nowMs() - this.#loggedAtMs >= LOG_INTERVAL_MS) this.flush();
  }

  flush(): void {
    if (this.#pending === null) return;
    const { fromMs, toMs, error } = this.#pending;
    const times = fromMs === toMs ? timeOf(fromMs) : `the fire times from ${timeOf(fromMs)} to ${timeOf(toMs)}`;
    this.host.log.error(`${this.name} was not started here for ${times}: ${withEndpoints(String(error), error)}`);
    this.#pending = null;
    this.#loggedAtMs = this.host.clock.nowMs();
  }
}
