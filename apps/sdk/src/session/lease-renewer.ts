import { MAX_REQUESTS_PER_FRAME, type ClientRequest, type ErrorBody, type ResponseFrame } from '@latchkey/contracts';
import { PinnedIdentity } from '../connection/cluster-identity.js';
import { FailoverConnection } from '../connection/failover-connection.js';
import type { NodeConnection } from '../connection/node-connection.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { Connector } from '../ports/connector.js';
import { LateResponses } from './late-responses.js';
import { RENEWALS_PER_TTL } from './lease-deadline.js';
import type { Credentials } from '../ports/credentials.js';

const RENEWAL_MAX_BACKOFF_MS = 250;

/** A renewal unanswered for this part of the TTL is also tried at another node, once one accepts a connection. */
const ANSWER_TIMEOUT_FRACTION = 1 / 8;
const ANSWER_TIMEOUT_MIN_MS = 50;
const ANSWER_TIMEOUT_MAX_MS = 1_500;
/** The node that was left may still respond for this part of the TTL. */
const LATE_RESPONSE_FRACTION = 2 / 3;
/** The part of the TTL to wait before a retry, after a response such as UNAVAILABLE. */
const RETRY_FRACTION = 1 / 50;
const RETRY_MIN_MS = 10;
const RETRY_MAX_MS = 250;
/** Another node is tried after this many refusals in a row, as from a node that knows no leader. */
const REFUSALS_BEFORE_FAILOVER = 5;
/**
 * The most renewals in flight. It is half of what a node allows on one connection, because the node may still be busy
 * with renewals of leases that were dropped since.
 */
const MAX_UNANSWERED_RENEWALS = 4_096;

type RenewedLease = {
  readonly id: string;
  readonly ttlMs: number;
  dueMs: number;
  /** When the newest acknowledged renewal was sent. */
  renewedAtMs: number;
};

type Renewal = { readonly lease: RenewedLease; readonly sentAtMs: number };

export type LeaseRenewerParts = {
  readonly endpoints: readonly string[];
  /** The endpoints to begin with. */
  readonly preferred?: readonly string[];
  readonly connector: Connector;
  readonly credentials?: Credentials | undefined;
  readonly clock: Clock;
  readonly random: () => number;
  readonly renewed: (leaseId: string, sentAtMs: number) => void;
  readonly gone: (leaseId: string) => void;
};

/**
 * Keeps leases alive over a connection of its own: each is renewed every TTL/3, all that are due together, even if
 * its previous renewal is unanswered. A renewal that is pending when a connection ends is sent again on the next one,
 * under a new id, so that an acknowledgement always belongs to the send time noted for it.
 */
export class LeaseRenewer {
  readonly #leases = new Map<string, RenewedLease>();
  readonly #byRequest = new Map<number, Renewal>();
  readonly #connection: FailoverConnection;
  readonly #late: LateResponses;
  readonly #identity = new PinnedIdentity();
  #announcement: { readonly request: ClientRequest; id: number | null } | null = null;
  #connected = false;
  #lastId = 0;
  #refusals = 0;
  #timer: Timer | null = null;
  #closed = false;

  constructor(private readonly parts: LeaseRenewerParts) {
    this.#connection = new FailoverConnection({
      ...parts,
      identity: this.#identity,
      // A load balancer may pick a process that has ended several times in a row, while the leases run out.
      maxBackoffMs: RENEWAL_MAX_BACKOFF_MS,
      listener: {
        connected: () => this.#onConnected(),
        disconnected: () => this.#onDisconnected(),
        connectFailed: () => undefined,
        responses: (frame) => this.#onResponses(frame),
        watch: () => undefined,
      },
    });
    this.#late = new LateResponses(parts.clock);
  }

  start(): void {
    this.#connection.start();
  }

  keep(id: string, ttlMs: number): void {
    this.#leases.set(id, { id, ttlMs, dueMs: this.parts.clock.nowMs(), renewedAtMs: -Infinity });
    this.#run();
  }

  drop(id: string): void {
    this.#leases.delete(id);
  }

  /** Puts off the lease's next renewal, unless this connection has yet to renew it, or an announcement waits for that. */
  renewedElsewhere(id: string, sentAtMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.renewedAtMs === -Infinity || this.#announcement !== null) return;
    lease.dueMs = Math.max(lease.dueMs, sentAtMs + lease.ttlMs / RENEWALS_PER_TTL);
  }

  /** Sends an idempotent request now, and with each renewal until it succeeds or is refused. It replaces an earlier one. */
  announce(request: ClientRequest): void {
    this.#announcement = { request, id: null };
    this.#sendAnnouncement();
  }

  setCredentials(credentials: Credentials): void {
    this.#connection.setCredentials(credentials);
  }

  setHistory(historyId: string | null): void {
    this.#identity.pin(historyId);
    this.#late.stop();
    if (historyId !== null && this.#connection.historyId !== historyId)
      this.#connection.failOver('the node may serve another cluster');
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#late.stop();
    this.#connection.close();
  }

  #onConnected(): void {
    this.#connected = true;
    this.#refusals = 0;
    this.#run();
  }

  #onDisconnected(): void {
    this.#connected = false;
    for (const { lease } of this.#byRequest.values()) lease.dueMs = this.parts.clock.nowMs();
    this.#byRequest.clear();
  }

  #onResponses(frame: ResponseFrame): void {
    for (const [id, ok, payload] of frame) {
      if (id === this.#announcement?.id && (ok === 1 || payload.retry === 'never')) this.#announcement = null;
      const renewal = this.#take(this.#byRequest, id);
      if (renewal === null) continue;
      const { lease } = renewal;
      if (ok === 1) {
        this.#refusals = 0;
        this.#late.stop();
        this.#connection.stay();
        this.#acknowledge(renewal);
      } else if (isGone(payload)) {
        this.#lose(lease.id);
      } else {
        this.#refusals += 1;
        lease.dueMs = this.parts.clock.nowMs() + clamp(lease.ttlMs * RETRY_FRACTION, RETRY_MIN_MS, RETRY_MAX_MS);
      }
    }
    if (this.#refusals >= REFUSALS_BEFORE_FAILOVER) {
      this.#refusals = 0;
      this.#connection.seekOther('the node cannot renew leases');
    }
    this.#run();
  }

  /** Sends what is due, leaves a node that does not respond, and sets the timer for what comes next. */
  #run(): void {
    if (this.#closed) return;
    const nowMs = this.parts.clock.nowMs();
    const due: RenewedLease[] = [];
    let wakeMs = Number.POSITIVE_INFINITY;
    for (const lease of this.#leases.values()) {
      if (lease.dueMs <= nowMs && this.#connected) due.push(lease);
      else wakeMs = Math.min(wakeMs, lease.dueMs);
    }
    for (const [id, { lease, sentAtMs }] of this.#byRequest) {
      if (!this.#isKept(lease) || sentAtMs < lease.renewedAtMs) this.#byRequest.delete(id);
      else if (!this.#connection.seeksOther) wakeMs = Math.min(wakeMs, sentAtMs + answerTimeoutMs(lease.ttlMs));
    }
    // The others follow when responses have arrived.
    const allowed = due.slice(0, Math.max(0, MAX_UNANSWERED_RENEWALS - this.#byRequest.size));
    if (allowed.length > 0) wakeMs = Math.min(wakeMs, this.#send(allowed, nowMs));
    this.#timer?.cancel();
    this.#timer = null;
    // Without a connection there is nothing to wake up for: `connected` runs this again.
    if (!this.#connected || wakeMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.parts.clock.setTimer(Math.max(0, wakeMs - nowMs), () => this.#wake());
  }

  #send(due: readonly RenewedLease[], nowMs: number): number {
    let wakeMs = Number.POSITIVE_INFINITY;
    const requests = due.map((lease) => {
      const id = ++this.#lastId;
      lease.dueMs = nowMs + lease.ttlMs / RENEWALS_PER_TTL;
      this.#byRequest.set(id, { lease, sentAtMs: nowMs });
      wakeMs = Math.min(wakeMs, nowMs + answerTimeoutMs(lease.ttlMs));
      return [id, { op: 'leaseKeepAlive', id: lease.id }] as const;
    });
    for (let start = 0; start < requests.length; start += MAX_REQUESTS_PER_FRAME)
      this.#connection.send([0, null, requests.slice(start, start + MAX_REQUESTS_PER_FRAME)]);
    this.#sendAnnouncement();
    return wakeMs;
  }

  #sendAnnouncement(): void {
    if (this.#announcement === null || !this.#connected) return;
    const id = (this.#announcement.id = ++this.#lastId);
    this.#connection.send([0, null, [[id, this.#announcement.request]]]);
  }

  #wake(): void {
    const nowMs = this.parts.clock.nowMs();
    for (const { lease, sentAtMs } of this.#byRequest.values()) {
      if (!this.#isKept(lease) || nowMs < sentAtMs + answerTimeoutMs(lease.ttlMs)) continue;
      const listenMs = lease.ttlMs * LATE_RESPONSE_FRACTION;
      this.#connection.seekOther('a lease renewal timed out', (left) => this.#awaitLateResponses(left, listenMs));
      break;
    }
    this.#run();
  }

  #awaitLateResponses(left: NodeConnection, listenMs: number): void {
    const owed = new Map(this.#byRequest);
    this.#late.listen(left, listenMs, (frame) => {
      for (const [id, ok, payload] of frame) {
        const renewal = this.#take(owed, id);
        if (renewal === null) continue;
        if (ok === 1) this.#acknowledge(renewal);
        else if (isGone(payload)) this.#lose(renewal.lease.id);
      }
      return owed.size > 0;
    });
  }

  /** Removes a renewal that got its response. Returns null if it no longer matters. */
  #take(renewals: Map<number, Renewal>, id: number): Renewal | null {
    const renewal = renewals.get(id);
    renewals.delete(id);
    return renewal !== undefined && this.#isKept(renewal.lease) ? renewal : null;
  }

  #isKept(lease: RenewedLease): boolean {
    return this.#leases.get(lease.id) === lease;
  }

  #acknowledge({ lease, sentAtMs }: Renewal): void {
    // A response that was overtaken would move the deadline back.
    if (sentAtMs < lease.renewedAtMs) return;
    lease.renewedAtMs = sentAtMs;
    this.parts.renewed(lease.id, sentAtMs);
  }

  #lose(id: string): void {
    this.drop(id);
    this.parts.gone(id);
  }
}

const isGone = ({ code }: ErrorBody): boolean => code === 'LEASE_NOT_FOUND' || code === 'PERMISSION_DENIED';

function answerTimeoutMs(ttlMs: number): number {
  return clamp(ttlMs * ANSWER_TIMEOUT_FRACTION, ANSWER_TIMEOUT_MIN_MS, ANSWER_TIMEOUT_MAX_MS);
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
