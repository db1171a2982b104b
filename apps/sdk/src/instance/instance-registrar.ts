import type { InstanceInfo } from '@latchkey/contracts';
import type { Clock, Timer } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';

const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 16_000;
const NO_DEADLINE = { deadlineMs: Number.POSITIVE_INFINITY };

/**
 * Tells the cluster which process is behind each session. No call waits for it or fails with it. A cluster that is
 * over its quota refuses it, and is asked again until it accepts.
 */
export class InstanceRegistrar {
  #session: string | null = null;
  /** The lease of the last attempt. It is cleared when a retry is due. */
  #attempted: string | null = null;
  #wasRefused = false;
  #retry: Timer | null = null;
  #retryMs = MIN_RETRY_MS;
  #isClosed = false;

  constructor(
    private readonly requests: RequestPort,
    private readonly clock: Clock,
    private readonly instance: InstanceInfo,
  ) {}

  /**
   * Call when a session's grant has just been requested. The registration goes in the same frame, and so shares its log
   * entry and round trip.
   */
  granting(lease: string): void {
    if (!this.#wasRefused) void this.#register(lease);
  }

  sessionChanged(lease: string | null): void {
    this.#session = lease;
    if (lease !== null && lease !== this.#attempted) void this.#register(lease);
  }

  /** Retries at once on a new connection. */
  connected(): void {
    if (this.#retry === null) return;
    this.#retryMs = MIN_RETRY_MS;
    this.#retryNow();
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#retry = null;
  }

  async #register(lease: string): Promise<void> {
    this.#attempted = lease;
    try {
      await this.requests.call({ op: 'instanceRegister', lease, instance: this.instance }, NO_DEADLINE);
      this.#wasRefused = false;
      this.#retryMs = MIN_RETRY_MS;
    } catch {
      this.#wasRefused = true;
      if (lease === this.#attempted) this.#retryLater();
    }
  }

  #retryLater(): void {
    if (this.#isClosed) return;
    this.#retry?.cancel();
    this.#retry = this.clock.setTimer(this.#retryMs, () => this.#retryNow());
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
  }

  #retryNow(): void {
    this.#retry?.cancel();
    this.#retry = null;
    this.#attempted = null;
    this.sessionChanged(this.#session);
  }
}
