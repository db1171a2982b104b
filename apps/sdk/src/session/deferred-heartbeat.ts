import type { Credentials } from '../ports/credentials.js';
import type { Heartbeat, RenewalClock, StallPolicy } from '../ports/heartbeat.js';

/** Stands in for a heartbeat until `start` creates it. A thread costs more than all the rest of a client. */
export class DeferredHeartbeat implements Heartbeat {
  onGone: Heartbeat['onGone'] = null;
  readonly #leases = new Map<string, { readonly ttlMs: number; clock: RenewalClock | undefined }>();
  #started: Heartbeat | null = null;
  #historyId: string | null = null;
  #stallPolicy: StallPolicy | null = null;
  #isClosed = false;

  constructor(
    private readonly create: (credentials: Credentials) => Heartbeat,
    private credentials: Credentials,
  ) {}

  get thread(): 'worker' | 'main' {
    return this.#started?.thread ?? 'main';
  }

  /** True once the started heartbeat has renewed one of the current leases. */
  get isRenewing(): boolean {
    return [...this.#leases.values()].some(({ clock }) => Number.isFinite(clock?.lastSentAtMs()));
  }

  start(): void {
    if (this.#started !== null || this.#isClosed) return;
    this.#started = this.create(this.credentials);
    if (this.#historyId !== null) this.#started.setHistory?.(this.#historyId);
    if (this.#stallPolicy !== null) this.#started.setStallPolicy?.(this.#stallPolicy);
    this.#started.onGone = (leaseId, reason) => this.onGone?.(leaseId, reason);
    for (const [leaseId, lease] of this.#leases) lease.clock = this.#started.keep(leaseId, lease.ttlMs);
  }

  keep(leaseId: string, ttlMs: number): RenewalClock {
    const lease = { ttlMs, clock: this.#started?.keep(leaseId, ttlMs) };
    this.#leases.set(leaseId, lease);
    return { lastSentAtMs: () => lease.clock?.lastSentAtMs() ?? Number.NEGATIVE_INFINITY };
  }

  drop(leaseId: string): void {
    this.#leases.delete(leaseId);
    this.#started?.drop(leaseId);
  }

  renewedElsewhere(leaseId: string, sentAtMs: number): void {
    this.#started?.renewedElsewhere?.(leaseId, sentAtMs);
  }

  setCredentials(credentials: Credentials): void {
    this.credentials = credentials;
    this.#started?.setCredentials(credentials);
  }

  setHistory(historyId: string | null): void {
    this.#historyId = historyId;
    this.#started?.setHistory?.(historyId);
  }

  setStallPolicy(policy: StallPolicy): void {
    this.#stallPolicy = policy;
    this.#started?.setStallPolicy?.(policy);
  }

  close(): void {
    this.#isClosed = true;
    this.#started?.close();
  }
}
