import type { Credentials } from '../ports/credentials.js';
import type { Heartbeat, RenewalClock, StallPolicy } from '../ports/heartbeat.js';
import { HeartbeatThread, type ThreadHandle } from './heartbeat-thread.js';
import type { HeartbeatTarget } from './heartbeat.worker.js';

export type WorkerHeartbeatParts = HeartbeatTarget & {
  /** A file, or source text. */
  readonly script: URL | string;
  /** Renews in this thread; called if the worker cannot run. */
  readonly fallback: (cause: unknown, credentials: Credentials | undefined) => Heartbeat;
};

/** Renewals from the heartbeat thread, so that a busy event loop does not lose the session. */
export class WorkerHeartbeat implements Heartbeat {
  onGone: Heartbeat['onGone'] = null;
  readonly #worker: ThreadHandle;
  readonly #kept = new Map<string, { readonly ttlMs: number; readonly sentAt: BigInt64Array }>();
  readonly #fallbackClocks = new Map<string, RenewalClock>();
  #fallback: Heartbeat | null = null;
  #historyId: string | null = null;
  #credentials: Credentials | undefined;
  readonly #createFallback: WorkerHeartbeatParts['fallback'];

  constructor({ script, fallback, ...target }: WorkerHeartbeatParts) {
    this.#createFallback = fallback;
    this.#credentials = target.credentials;
    this.#worker = HeartbeatThread.join(script, target, {
      gone: (leaseId, reason) => this.onGone?.(leaseId, reason),
      failed: (cause) => this.#fallBack(cause),
    });
  }

  get thread(): 'worker' | 'main' {
    return this.#fallback === null ? 'worker' : 'main';
  }

  keep(leaseId: string, ttlMs: number): RenewalClock {
    const shared = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT);
    const sentAt = new BigInt64Array(shared);
    this.#kept.set(leaseId, { ttlMs, sentAt });
    if (this.#fallback === null) this.#worker.post({ type: 'keep', leaseId, ttlMs, sentAt: shared });
    else this.#fallbackClocks.set(leaseId, this.#fallback.keep(leaseId, ttlMs));
    return {
      lastSentAtMs: () => {
        const sentAtNs = Atomics.load(sentAt, 0);
        const byWorker = sentAtNs === 0n ? Number.NEGATIVE_INFINITY : Number(sentAtNs) / 1e6;
        return Math.max(byWorker, this.#fallbackClocks.get(leaseId)?.lastSentAtMs() ?? Number.NEGATIVE_INFINITY);
      },
    };
  }

  drop(leaseId: string): void {
    if (!this.#kept.delete(leaseId)) return;
    this.#fallbackClocks.delete(leaseId);
    if (this.#fallback === null) this.#worker.post({ type: 'drop', leaseId });
    else this.#fallback.drop(leaseId);
  }

  renewedElsewhere(leaseId: string, sentAtMs: number): void {
    if (this.#fallback === null) this.#worker.post({ type: 'renewed', leaseId, sentAtMs });
    else this.#fallback.renewedElsewhere?.(leaseId, sentAtMs);
  }

  setCredentials(credentials: Credentials): void {
    this.#credentials = credentials;
    if (this.#fallback === null) this.#worker.post({ type: 'credentials', credentials });
    else this.#fallback.setCredentials(credentials);
  }

  setHistory(historyId: string | null): void {
    this.#historyId = historyId;
    if (this.#fallback === null) this.#worker.post({ type: 'history', historyId });
    else this.#fallback.setHistory?.(historyId);
  }

  setStallPolicy(policy: StallPolicy): void {
    if (this.#fallback === null) this.#worker.post({ type: 'stallPolicy', policy });
  }

  close(): void {
    this.#fallback?.close();
    this.#worker.close();
  }

  #fallBack(cause: unknown): void {
    const fallback = this.#createFallback(cause, this.#credentials);
    this.#fallback = fallback;
    if (this.#historyId !== null) fallback.setHistory?.(this.#historyId);
    fallback.onGone = (leaseId) => this.onGone?.(leaseId);
    for (const [leaseId, { ttlMs }] of this.#kept) this.#fallbackClocks.set(leaseId, fallback.keep(leaseId, ttlMs));
  }
}
