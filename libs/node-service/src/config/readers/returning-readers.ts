import type { Clock } from '@latchkey/replica';
import type { ApplyResult, LeaseId, StateReader } from '@latchkey/state-machine';

/** The time within which running instances come back after an outage: several rounds of an SDK's reconnection. */
export const RETURN_MS = 5_000;
/** An instance that has been gone for longer is no longer expected. */
const MEMORY_MS = 600_000;
const MAX_EXPIRED_SESSIONS = 1_000;

/** Of one namespace: how many sessions of its readers have expired, and the last time that one did. */
type Loss = { count: number; readonly firstAtMs: number; lastAtMs: number };

/** After an outage, instances report again one by one. Until they have, the list of readers is incomplete. */
export class ReturningReaders {
  private readonly losses = new Map<string, Loss>();
  /** The leases that were granted while there was a loss. */
  private readonly grantedAtMs = new Map<LeaseId, number>();
  /** The last sessions of readers that expired, oldest first. */
  private readonly expired = new Set<LeaseId>();
  private disturbedAtMs = -Infinity;

  constructor(
    private readonly reader: Pick<StateReader, 'readers'>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  applied({ leaseChanges }: Pick<ApplyResult, 'leaseChanges'>): void {
    for (const change of leaseChanges) {
      const nowMs = this.clock.nowMs();
      if (change.type === 'granted' && this.losses.size > 0) {
        for (const [prefix, { lastAtMs }] of this.losses) if (nowMs > lastAtMs + MEMORY_MS) this.losses.delete(prefix);
        this.grantedAtMs.set(change.leaseId, nowMs);
      }
      if (change.type !== 'ended') continue;
      this.grantedAtMs.delete(change.leaseId);
      for (const prefix of change.reason === 'expired' ? this.reader.readers.lastPrefixesOf(change.leaseId) : []) {
        this.expired.add(change.leaseId);
        const [oldest = change.leaseId] = this.expired;
        if (this.expired.size > MAX_EXPIRED_SESSIONS) this.expired.delete(oldest);
        const known = this.losses.get(prefix);
        const loss = known && nowMs < known.lastAtMs + 6 * RETURN_MS ? known : { count: 0, firstAtMs: nowMs };
        this.losses.set(prefix, { ...loss, count: loss.count + 1, lastAtMs: nowMs });
      }
    }
  }

  /** The sessions that read the namespace until they expired, rather than stopped cleanly. */
  expiredIn(prefix: string): readonly LeaseId[] {
    return [...this.expired].filter((leaseId) => this.reader.readers.lastPrefixesOf(leaseId).includes(prefix));
  }

  /** A node has failed or started, so readers may be between connections. */
  disturbed(): void {
    if (this.reader.readers.size > 0) this.disturbedAtMs = this.clock.nowMs();
  }

  areReconnecting(): boolean {
    return this.clock.nowMs() < this.disturbedAtMs + RETURN_MS;
  }

  /** Whether some of the lost readers have just come back, and others have not. */
  areRegistering(prefix: string): boolean {
    const { isComplete, lastReturnAtMs } = this.progressOf(prefix);
    return !isComplete && this.clock.nowMs() < lastReturnAtMs + RETURN_MS;
  }

  /** As `areRegistering`, but also right after the loss. */
  areExpected(prefix: string): boolean {
    const { isComplete, lastReturnAtMs } = this.progressOf(prefix);
    const lastAtMs = Math.max(lastReturnAtMs, this.losses.get(prefix)?.lastAtMs ?? -Infinity);
    return !isComplete && this.clock.nowMs() < lastAtMs + RETURN_MS;
  }

  private progressOf(prefix: string): { readonly isComplete: boolean; readonly lastReturnAtMs: number } {
    const loss = this.losses.get(prefix);
    const returned = new Set<LeaseId>();
    let lastReturnAtMs = -Infinity;
    for (const { leaseId } of loss === undefined ? [] : this.reader.readers.inNamespace(prefix)) {
      const atMs = this.grantedAtMs.get(leaseId) ?? -Infinity;
      if (atMs < (loss?.firstAtMs ?? 0)) continue;
      returned.add(leaseId);
      lastReturnAtMs = Math.max(lastReturnAtMs, atMs);
    }
    const isComplete = returned.size >= (loss?.count ?? 0);
    if (isComplete) this.losses.delete(prefix);
    return { isComplete, lastReturnAtMs };
  }
}
