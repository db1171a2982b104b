import { errorBody, type ErrorBody } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { EarlyRenewals } from './early-renewals.js';

/** An SDK repeats a request after this code, and stays. After UNAVAILABLE, or without a response, it would keep reconnecting. */
export const LOADING = errorBody('OVERLOADED', 'a takeover is in progress');
/** Twice the longest pause before an SDK repeats its refused requests, which it does together and in order. */
const REPEATS_WITHIN_MS = 500;

/**
 * Decides which requests of one SDK connection are refused during a takeover, while the new process loads the store into memory.
 * Leases must be renewed meanwhile (see `EarlyRenewals`), and a handshake does not say which requests will follow. So the
 * connection is accepted, and all but renewals and extensions get `LOADING`, after which the SDK repeats them.
 *
 * After the load, new requests are refused until the first of those repeats arrives, so that the client's writes keep their order.
 * Create one for each connection, and call `refusal` for each request, in the order of arrival.
 */
export class LoadGate {
  /** The highest id of a refused request that the SDK will repeat; 0 if there is none. */
  private refusedThrough = 0;
  private refusedAtMs = 0;

  constructor(
    private readonly early: Pick<EarlyRenewals, 'loading'>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  /** The error for the request with this id and operation, or null if it may run. */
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
