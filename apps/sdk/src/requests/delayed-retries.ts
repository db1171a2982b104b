import { backoffDelayMs } from '../waiting/backoff.js';
import type { Clock, Timer } from '../ports/clock.js';
import { byRank, type PendingRequest } from './pending-request.js';
import { throttleDelayMs } from '../errors/latchkey-error.js';

export const RETRY_BACKOFF = { baseMs: 10, maxMs: 250 };

/**
 * Requests that are waiting to be retried after a refusal. They share one timer, whose delay grows with each round that
 * fails.
 */
export class DelayedRetries {
  #requests: PendingRequest[] = [];
  #timer: Timer | null = null;
  #round = 0;
  #delayMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly random: () => number,
    private readonly due: () => void,
  ) {}

  add(pending: PendingRequest): void {
    this.#requests.push(pending);
    if (this.#timer !== null) return;
    this.#delayMs = (throttleDelayMs(pending.lastError) ?? 0) + backoffDelayMs(this.#round, RETRY_BACKOFF, this.random);
    this.#round += 1;
    this.#timer = this.clock.setTimer(this.#delayMs, this.due);
  }

  /** Keeps back the throttled requests that the identity's rate has no room for yet: the node would only refuse them again. */
  takeDue(): readonly PendingRequest[] {
    const waitedSeconds = this.#delayMs / 1_000;
    const nowMs = this.clock.nowMs();
    const due: PendingRequest[] = [];
    for (const pending of [...this.take()].sort(byRank)) {
      const perSecond = throttleDelayMs(pending.lastError) === null ? null : Number(pending.lastError?.details['max']);
      if (perSecond !== null && (pending.cancelled || pending.deadlineMs <= nowMs)) continue;
      if (perSecond !== null && due.length > perSecond * waitedSeconds) this.add(pending);
      else due.push(pending);
    }
    return due;
  }

  /** Removes and returns all requests, whether or not they are due. */
  take(): readonly PendingRequest[] {
    this.#timer?.cancel();
    this.#timer = null;
    const requests = this.#requests;
    this.#requests = [];
    return requests;
  }

  /** Resets the backoff after a success. */
  succeeded(): void {
    this.#round = 0;
  }
}
