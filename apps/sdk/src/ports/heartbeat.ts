import type { InstanceInfo } from '@latchkey/contracts';
import type { Credentials } from './credentials.js';

/** When a lease was last renewed, readable at any moment, even while this thread is too busy to hear about it. */
export interface RenewalClock {
  /** Send time of the last acknowledged renewal, on the client's monotonic clock; −Infinity before the first. */
  lastSentAtMs(): number;
}

export type StallPolicy = {
  /** Infinity if renewals never stop. */
  readonly maxStallMs: number;
  readonly sessionTtlMs: number;
  /** The lease whose instance shows a stall. */
  readonly session: string | null;
  readonly instance: InstanceInfo | null;
};

/** Renews leases, from wherever it runs, until told to stop. */
export interface Heartbeat {
  /** Called when a node responds that the lease does not exist, or the heartbeat has given it up for `reason`. */
  onGone: ((leaseId: string, reason?: string) => void) | null;
  keep(leaseId: string, ttlMs: number): RenewalClock;
  drop(leaseId: string): void;
  /** A renewal that was sent over another connection at this time has been acknowledged. */
  renewedElsewhere?(leaseId: string, sentAtMs: number): void;
  /** Reconnects with new credentials. */
  setCredentials(credentials: Credentials): void;
  /** Renews only at nodes that serve this history. Null also allows nodes that announce none. */
  setHistory?(historyId: string | null): void;
  /** Sets what to do when the main thread stalls. Absent where renewals stop with the main thread anyway. */
  setStallPolicy?(policy: StallPolicy): void;
  close(): void;
  /** The thread that renews the leases now. */
  readonly thread: 'worker' | 'main';
}
