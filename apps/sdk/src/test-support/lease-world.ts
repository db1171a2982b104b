import type { ClientRequest } from '@latchkey/contracts';
import { vi } from 'vitest';
import { errorFromBody, type LatchkeyError } from '../errors/latchkey-error.js';
import type { Heartbeat, RenewalClock } from '../ports/heartbeat.js';
import type { CallOptions, RequestPort } from '../requests/request-port.js';
import type { KeptLease } from '../session/kept-lease.js';
import { LeaseGranter } from '../session/lease-granter.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { refusal } from './fake-store.js';

type Respond = (request: ClientRequest, options?: CallOptions) => unknown;

export const refused = (...args: Parameters<typeof refusal>): LatchkeyError => errorFromBody(refusal(...args));

/** Notes each request, and responds as the test says for its operation. Without a script, the request is its own result. */
export class ScriptedRequests {
  readonly calls: [ClientRequest, CallOptions | undefined][] = [];
  readonly script: Partial<Record<ClientRequest['op'], Respond>> = {};
  readonly port: RequestPort = Object({
    call: async (request: ClientRequest, options?: CallOptions) => {
      this.calls.push([request, options]);
      return this.script[request.op]?.(request, options) ?? request;
    },
  });

  get ops(): string[] {
    return this.calls.map(([{ op }]) => op);
  }
}

/** Renews only when the test calls `renew`. */
export class ManualHeartbeat implements Heartbeat {
  readonly thread = 'worker';
  onGone: Heartbeat['onGone'] = null;
  /** The TTL of each lease. */
  readonly kept = new Map<string, number>();
  readonly setCredentials = vi.fn<Heartbeat['setCredentials']>();
  readonly close = vi.fn<() => void>();
  readonly #sentAtMs = new Map<string, number>();

  keep(leaseId: string, ttlMs: number): RenewalClock {
    this.kept.set(leaseId, ttlMs);
    return { lastSentAtMs: () => this.#sentAtMs.get(leaseId) ?? -Infinity };
  }

  drop(leaseId: string): void {
    this.kept.delete(leaseId);
    this.#sentAtMs.delete(leaseId);
  }

  renew(leaseId: string, sentAtMs: number): void {
    this.#sentAtMs.set(leaseId, sentAtMs);
  }
}

export class SuspendableClock extends VirtualClock {
  #suspendedMs = 0;

  constructor() {
    super({ isForSdk: true });
  }

  wallMs(): number {
    return this.wallTimeMs() + this.#suspendedMs;
  }

  /** Only the wall clock goes on. */
  suspend(ms: number): void {
    this.#suspendedMs += ms;
  }
}

/** A granter with scripted parts. Its leases are called `lease 1`, `lease 2` and so on. */
export class LeaseWorld {
  readonly clock = new SuspendableClock();
  readonly requests = new ScriptedRequests();
  readonly heartbeat = new ManualHeartbeat();
  readonly granter: LeaseGranter;

  constructor(wrap = (heartbeat: Heartbeat): Heartbeat => heartbeat) {
    let count = 0;
    this.granter = new LeaseGranter({
      requests: this.requests.port,
      heartbeat: wrap(this.heartbeat),
      clock: this.clock,
      newLeaseId: () => `lease ${(count += 1)}`,
    });
  }

  grant(ttlMs: number): Promise<KeptLease> {
    return this.granter.grant(ttlMs, Infinity, () => undefined);
  }
}
