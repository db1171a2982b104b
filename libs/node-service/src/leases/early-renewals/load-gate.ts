import { errorBody, type ErrorBody } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { EarlyRenewals } from './early-renewals.js';

/** An SDK repeats a request after this code, and stays. After UNAVAILABLE, or without a response, it would keep reconnecting. */
export const LOADING = errorBody('OVERLOADED', 'a takeover is in progress');
/** Twice the longest pause before an SDK repeats its refused requests, which it does together and in order. */
const REPEATS_WITHIN_MS = 500;

/** Refuses all but renewals and extensions on one SDK connection while the store loads. A handshake does not say which will follow. */
export class LoadGate {
  private refusedThrough = 0;
  private refusedAtMs = 0;

  constructor(
    private readonly early: Pick<EarlyRenewals, 'loading'>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  refusal(id: number, op: unknown): ErrorBody | null {
    const isLoading = this.early.loading !== null;
    if ((!isLoading && this.refusedThrough === 0) || op === 'leaseKeepAlive' || op === 'leaseRetime') return null;
    const nowMs = this.clock.nowMs();
    if (isLoading) this.refusedAtMs = nowMs;
    // Until the repeats arrive, a new write would overtake them.
    else if (id <= this.refusedThrough || nowMs > this.refusedAtMs + REPEATS_WITHIN_MS) {
      this.refusedThrough = 0;
      return null;
    }
    // An acquire returns under a new id.
    if (op !== 'acquire') this.refusedThrough = Math.max(this.refusedThrough, id);
    return LOADING;
  }
}
