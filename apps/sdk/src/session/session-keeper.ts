import type { SessionLostError } from '../errors/latchkey-error.js';
import { ClientClosedError, hasCode, LatchkeyError } from '../errors/latchkey-error.js';
import type { Clock, Timer } from '../ports/clock.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import type { KeptLease } from './kept-lease.js';
import type { LeaseGranter } from './lease-granter.js';

/** The delay before a session is requested again after an error that may be temporary. */
export const REOPEN_SESSION_MS = 250;

export type SessionKeeperParts = {
  readonly clock: Clock;
  readonly granter: LeaseGranter;
  readonly ttlMs: number;
  /** The grant of a session has been requested. */
  readonly requested: (leaseId: string) => void;
  /** Session writes go under this lease from now on; null = there is none. */
  readonly sessionChanged: (lease: KeptLease | null) => void;
  readonly inJeopardy: (lease: KeptLease) => void;
  readonly lost: (lease: KeptLease, error: SessionLostError) => void;
  /** The cluster is at its lease limit, or refuses the credentials. The keeper goes on trying. */
  readonly limitReached: (error: LatchkeyError) => void;
  /** Called if no session can ever be granted, for example because its TTL is refused. */
  readonly failed: (error: unknown) => void;
};

type Waiter = { readonly resolve: (lease: KeptLease) => void; readonly reject: (error: unknown) => void };

/** Keeps the client's one session: creates it at the start, and replaces it in the background when it is lost. */
export class SessionKeeper {
  #current: KeptLease | null = null;
  readonly #waiters = new Set<Waiter>();
  #closedBy: unknown = null;
  #reopening: Timer | null = null;

  constructor(private readonly parts: SessionKeeperParts) {}

  get current(): KeptLease | null {
    return this.#current;
  }

  /** The session, if it can be relied on now. */
  get live(): KeptLease | null {
    return this.#current?.isLive === true ? this.#current : null;
  }

  start(): void {
    void this.#open();
  }

  /** Resolves with a live session, at once when there is one. */
  whenReady(signal?: AbortSignal): Promise<KeptLease> {
    if (this.#closedBy !== null) return Promise.reject(this.#closedBy);
    const { live } = this;
    if (live !== null) return Promise.resolve(live);
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.#waiters.delete(waiter);
        reject(signal?.reason);
      };
      const waiter: Waiter = {
        resolve: (lease) => {
          stopListening(signal, onAbort);
          resolve(lease);
        },
        reject: (error) => {
          stopListening(signal, onAbort);
          reject(error);
        },
      };
      listenForAbort(signal, onAbort);
      this.#waiters.add(waiter);
    });
  }

  /** Call when a node has said that it does not know this session. */
  refused(leaseId: string): void {
    if (this.#current?.id === leaseId) this.#current.lose('lease not found or expired');
  }

  /** Takes the session out of use. It lives on among the leases of the granter. */
  close(error: unknown = new ClientClosedError()): void {
    this.#closedBy ??= error;
    this.#reopening?.cancel();
    this.#current = null;
    this.#rejectWaiters(this.#closedBy);
  }

  #rejectWaiters(error: unknown): void {
    for (const waiter of this.#waiters) waiter.reject(error);
    this.#waiters.clear();
  }

  async #open(): Promise<void> {
    try {
      const { granter, ttlMs, inJeopardy, requested } = this.parts;
      const lease = await granter.grant(ttlMs, Number.POSITIVE_INFINITY, inJeopardy, requested);
      if (this.#closedBy !== null) return;
      this.#current = lease;
      lease.onLost((error) => this.#onLost(lease, error));
      this.parts.sessionChanged(lease);
      for (const waiter of this.#waiters) waiter.resolve(lease);
      this.#waiters.clear();
    } catch (error) {
      if (this.#closedBy !== null) return;
      const isRefused: boolean = hasCode(error, 'TOO_MANY', 'UNAUTHENTICATED', 'PERMISSION_DENIED');
      if (error instanceof LatchkeyError && (isRefused || error.retry !== 'never')) {
        this.#reopening = this.parts.clock.setTimer(REOPEN_SESSION_MS, () => void this.#open());
        if (isRefused) {
          this.#rejectWaiters(error);
          this.parts.limitReached(error);
        }
        return;
      }
      this.close(error);
      this.parts.failed(error);
    }
  }

  #onLost(lease: KeptLease, error: SessionLostError): void {
    if (this.#current !== lease) return;
    this.#current = null;
    this.parts.sessionChanged(null);
    this.parts.lost(lease, error);
    void this.#open();
  }
}
