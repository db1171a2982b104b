import type { ClientRequest } from '@latchkey/contracts';
import { Sleeps } from '../waiting/sleeps.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { KeptLease } from './kept-lease.js';

/** Extra time before a lost lease is ended. It lets a running cluster expire the lease first, so that roll-outs record a crash as a crash. */
const EXPIRY_ALLOWANCE_MS = 250;
const MAX_REMEMBERED_IDS = 16;

/**
 * Ends the leases that the client has lost. A new leader gives every lease a full TTL, so after an outage they would go on
 * blocking locks that no caller relies on.
 */
export class AbandonedLeases {
  readonly #ids: string[] = [];
  readonly #sleeps: Sleeps;

  constructor(
    private readonly requests: RequestPort,
    private readonly clock: Clock,
  ) {
    this.#sleeps = new Sleeps(clock);
  }

  has(id: string): boolean {
    return this.#ids.includes(id);
  }

  add(lease: KeptLease): void {
    if (this.#ids.push(lease.id) > MAX_REMEMBERED_IDS) this.#ids.shift();
    // After any failure, the lease still expires.
    this.#end(lease).catch(() => undefined);
  }

  /** Removes a queue entry that no caller relies on any longer, if its lease was given up before its time. */
  release(lease: KeptLease, request: ClientRequest): void {
    if (lease.wasLostEarly) this.requests.call(request, { session: lease.id }).catch(() => undefined);
  }

  close(): void {
    this.#sleeps.close();
  }

  async #end(lease: KeptLease): Promise<void> {
    // The lease's holders were guaranteed this much time to stop.
    const remainingMs = lease.earliestExpiryMs + EXPIRY_ALLOWANCE_MS - this.clock.nowMs();
    if (remainingMs > 0 && !(await this.#sleeps.sleep(remainingMs))) return;
    await this.requests.call({ op: 'leaseAbandon', id: lease.id }, { deadlineMs: Number.POSITIVE_INFINITY });
  }
}
