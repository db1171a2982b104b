import { ClientClosedError, hasCode } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { Heartbeat } from '../ports/heartbeat.js';
import type { RequestPort } from '../requests/request-port.js';
import { AbandonedLeases } from './abandoned-leases.js';
import { KeptLease } from './kept-lease.js';
import { SuspendDetector } from './suspend-detector.js';

export type LeaseGranterParts = {
  readonly requests: RequestPort;
  readonly heartbeat: Heartbeat;
  readonly clock: Clock;
  /** More fields for a renewal over the main connection. */
  readonly carried?: (leaseId: string) => object;
  /** Returns a random id of 16 hex digits, of which the first is 0–7. */
  readonly newLeaseId: () => string;
};

/** Makes leases and keeps them alive. Knows every live one by id. */
export class LeaseGranter {
  readonly abandoned: AbandonedLeases;
  readonly #leases = new Map<string, KeptLease>();
  readonly suspends: SuspendDetector;
  onSuspend: () => void = () => undefined;
  #closed = false;

  constructor(private readonly parts: LeaseGranterParts) {
    parts.heartbeat.onGone = (leaseId, reason) => this.gone(leaseId, reason);
    this.abandoned = new AbandonedLeases(parts.requests, parts.clock);
    this.suspends = new SuspendDetector(parts.clock, () => {
      this.reconfirm();
      this.onSuspend();
    });
  }

  /**
   * @param deadlineMs Infinity = tries as long as the client lives
   * @param requested called right after each request, so that another one can follow it in the same frame
   * @throws ClientClosedError
   */
  async grant(
    ttlMs: number,
    deadlineMs: number,
    inJeopardy: (lease: KeptLease) => void,
    requested?: (leaseId: string) => void,
  ): Promise<KeptLease> {
    this.suspends.start();
    for (;;) {
      const id = this.parts.newLeaseId();
      const askedAtMs = this.parts.clock.nowMs();
      // The lease cannot start before its request is first sent, so a slow connect uses up none of it.
      let firstSentAtMs: number | undefined;
      const answer = this.#ask(id, ttlMs, deadlineMs, (nowMs) => (firstSentAtMs ??= nowMs));
      requested?.(id);
      const grantedTtlMs = await answer;
      const grantedAtMs = firstSentAtMs ?? askedAtMs;
      // After `close`, nothing would end this lease, and its timers would keep the process alive.
      if (this.#closed) throw new ClientClosedError();
      const renewals = this.parts.heartbeat.keep(id, grantedTtlMs);
      const { clock } = this.parts;
      const lease = new KeptLease({
        id,
        ttlMs: grantedTtlMs,
        grantedAtMs,
        renewals,
        clock,
        suspends: this.suspends,
        inJeopardy,
      });
      // The response took longer than the lease can be trusted, for example because no node was reachable.
      if (!lease.isLive) {
        this.parts.heartbeat.drop(id);
        this.parts.requests.call({ op: 'leaseRevoke', id }).catch(() => undefined);
        continue;
      }
      this.#leases.set(id, lease);
      lease.onLost(() => {
        this.#forget(id);
        this.abandoned.add(lease);
      });
      return lease;
    }
  }

  /** Ends a lease on the cluster, and everything bound to it. It succeeds if the lease is already gone. */
  async revoke(lease: KeptLease, deadlineMs?: number): Promise<void> {
    lease.end();
    this.#forget(lease.id);
    try {
      await this.parts.requests.call(
        { op: 'leaseRevoke', id: lease.id },
        deadlineMs === undefined ? undefined : { deadlineMs },
      );
    } catch (error) {
      if (!hasCode(error, 'LEASE_NOT_FOUND')) throw error;
    }
  }

  /** Stops keeping any lease alive. */
  close(): void {
    this.#closed = true;
    this.suspends.stop();
    this.abandoned.close();
    for (const lease of this.live) lease.end();
    this.#leases.clear();
  }

  gone(leaseId: string, reason: string = 'lease not found or expired'): void {
    this.#leases.get(leaseId)?.lose(reason);
  }

  get live(): readonly KeptLease[] {
    return [...this.#leases.values()];
  }

  /** Asks the cluster now whether it still knows each lease. That renews it, so the heartbeat's next renewal can wait. */
  reconfirm(leases: readonly KeptLease[] = this.live): void {
    const { requests, heartbeat, clock, carried } = this.parts;
    for (const lease of leases) {
      const { id } = lease;
      const renew = async (): Promise<void> => {
        const sentAtMs = clock.nowMs();
        await requests.call({ op: 'leaseKeepAlive', id, ...carried?.(id) });
        heartbeat.renewedElsewhere?.(id, sentAtMs);
      };
      lease.reconfirm(renew).catch((error: unknown) => {
        // After any other failure, the heartbeat and the deadline decide.
        if (hasCode(error, 'LEASE_NOT_FOUND')) this.gone(id);
      });
    }
  }

  #forget(id: string): void {
    this.#leases.delete(id);
    // A lost lease must not be renewed any longer, or it would never end (FAILURE-MODES 43).
    this.parts.heartbeat.drop(id);
  }

  async #ask(id: string, ttlMs: number, deadlineMs: number, sending: (nowMs: number) => void): Promise<number> {
    const request = { op: 'leaseGrant', id, ttlMs } as const;
    const refresh = (nowMs: number): typeof request => {
      sending(nowMs);
      return request;
    };
    try {
      return (await this.parts.requests.call(request, { deadlineMs, refresh })).ttlMs;
    } catch (error) {
      // An earlier attempt of this request took effect: no other client chooses this id.
      if (hasCode(error, 'LEASE_EXISTS')) return ttlMs;
      throw error;
    }
  }
}
