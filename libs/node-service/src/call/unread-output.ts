import type { Scheduler } from '@latchkey/scheduler';
import { wireError, type WireError } from '../wire/wire-error.js';

/** As the unread output of a socket grows, first its watches wait, then its reads are refused, and then it is closed. */
export const PAUSE_WATCHES_BYTES = 1024 * 1024;
export const REFUSE_READS_BYTES = 16 * 1024 * 1024;
export const DISCONNECT_BYTES = 32 * 1024 * 1024;

/** Counts the responses that take memory until a client reads them (FAILURE-MODES 48). Every front uses it. */
export class UnreadOutput {
  /** The bytes that were read from the state, and not yet passed to the transport. */
  private heldBytes = 0;

  /** @param unsentBytes what the transport holds */
  constructor(
    private readonly unsentBytes: () => number,
    private readonly maxBytes: number = REFUSE_READS_BYTES,
  ) {}

  /** The error for a read that must not start now; null if there is room. */
  get refusal(): WireError | null {
    if (this.heldBytes + this.unsentBytes() <= this.maxBytes) return null;
    return wireError('OVERLOADED', `response buffer full (limit: ${this.maxBytes} bytes); retry later`);
  }

  /** @throws WireError */
  assertRoom(): void {
    const { refusal } = this;
    if (refusal !== null) throw refusal;
  }

  /** Counts a result until the jobs queued by the end of this turn are done, since one of them encodes it. */
  hold(byteCount: number, scheduler: Scheduler): void {
    this.heldBytes += byteCount;
    scheduler.afterQueued(() => (this.heldBytes -= byteCount));
  }
}
