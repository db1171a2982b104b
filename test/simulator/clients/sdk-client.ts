import type { Labels } from '@latchkey/contracts';
import type { Principal } from '@latchkey/node-service';
import { ClientCore, Latchkey, LatchkeyError, MainThreadHeartbeat, type LatchkeyErrorCode } from '@latchkey/sdk-core';
import type { LeaseId } from '@latchkey/state-machine';
import type { JobClock } from '../../../apps/sdk/src/waiting/job-clock.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import { ClientMachine } from './client-machine.js';
import { endpointOf, type ClientNetwork } from './client-network.js';

export type ClientWorld = {
  readonly world: World;
  readonly network: ClientNetwork;
  readonly random: Random;
};

export type SdkClientOptions = {
  readonly name: string;
  /** Distinguishes the lease ids of this client from those of all others. */
  readonly number: number;
  readonly sessionTtlMs: number;
  readonly requestTimeoutMs: number;
  /** The clock's speed relative to simulation time; 1 means no drift. */
  readonly clockRate: number;
  /** The fastest clock of any node. */
  readonly nodeClockRateMax: number;
  /** If set, the client registers as an instance. */
  readonly labels?: Labels;
  /** Default: that of the whole workload. */
  readonly principal?: Principal;
  readonly jobClock?: JobClock;
};

/** The safety margin that the SDK must subtract from a lease's TTL. Not imported, because the SDK is under test. */
const PROMISED_MARGIN = 0.01;
const PROMISED_MARGIN_MS = 20;
/** The size of each client's range of lease ids. */
const LEASES_OF_A_CLIENT = 2 ** 20;

/** The real SDK, without its sockets and threads, on a simulated machine. Can be reopened after it has closed. */
export class SdkClient {
  readonly machine: ClientMachine;
  private core: ClientCore | null = null;
  private leaseCount = 0;

  constructor(
    private readonly context: ClientWorld,
    readonly options: SdkClientOptions,
  ) {
    this.machine = new ClientMachine(context.world.queue, options.clockRate);
  }

  /**
   * Returns the open client, connecting first if needed; null if it gets no session in time.
   * @param nodeIds the nodes to use as endpoints
   */
  async opened(nodeIds: readonly string[] = this.context.world.nodes.map(({ id }) => id)): Promise<ClientCore | null> {
    if (this.core !== null) return this.core;
    const core = this.newCore(nodeIds.map(endpointOf));
    try {
      await core.open();
      this.core = core;
    } catch (error) {
      this.expect(error, ['UNAVAILABLE', 'OUTCOME_UNKNOWN']);
    }
    return this.core;
  }

  /** Wraps an open client in the SDK's public API. */
  static publicApiOf(core: ClientCore): Latchkey {
    return new Latchkey(core);
  }

  async close(): Promise<void> {
    await this.core?.close();
    this.core = null;
  }

  owns(leaseId: LeaseId): boolean {
    return Math.floor(Number.parseInt(leaseId, 16) / LEASES_OF_A_CLIENT) === this.options.number;
  }

  /** What the client believes of its session, now; null when it has none. */
  get session(): { readonly leaseId: LeaseId; readonly remainingMs: number; readonly toleranceMs: number } | null {
    const session = this.core?.session ?? null;
    if (session === null) return null;
    // The cast is safe: `newLeaseId` below generates valid ids.
    return { leaseId: session.id as LeaseId, remainingMs: session.remainingMs, toleranceMs: this.toleranceMs };
  }

  /**
   * How long this client may consider a lease valid after it has ended. Zero unless the run's clock drift exceeds the
   * SDK's safety margin, which the SDK cannot compensate for.
   */
  get toleranceMs(): number {
    const { sessionTtlMs, clockRate, nodeClockRateMax } = this.options;
    const believedMs = sessionTtlMs * (1 - PROMISED_MARGIN) - PROMISED_MARGIN_MS;
    return Math.max(0, believedMs - (sessionTtlMs * clockRate) / nodeClockRateMax);
  }

  /** Returns the error's code if it is expected. Otherwise reports a violation and returns null. */
  expect(error: unknown, expected: readonly LatchkeyErrorCode[]): LatchkeyErrorCode | null {
    if (error instanceof LatchkeyError) this.context.world.onClientFailed(this.options.name, error.code);
    if (error instanceof LatchkeyError && expected.includes(error.code)) return error.code;
    const text = error instanceof LatchkeyError ? `${error.code}: ${error.message}` : String(error);
    this.context.world.violate({ invariant: 'sdkAnswer', message: `${this.options.name} was told ${text}` });
    return null;
  }

  private newCore(endpoints: readonly string[]): ClientCore {
    const { context, machine, options } = this;
    const { name, labels } = options;
    const connector = context.network.connector(name, machine, options.principal);
    const random = (): number => context.random.next();
    const core = new ClientCore(
      {
        clock: machine,
        connector,
        heartbeat: new MainThreadHeartbeat({ endpoints, connector, clock: machine, random }),
        random,
        ...(options.jobClock && { jobClock: options.jobClock }),
        newLeaseId: () => {
          this.leaseCount += 1;
          return (options.number * LEASES_OF_A_CLIENT + this.leaseCount).toString(16).padStart(16, '0');
        },
      },
      {
        endpoints,
        sessionTtlMs: options.sessionTtlMs,
        requestTimeoutMs: options.requestTimeoutMs,
        clientName: options.name,
        ...(labels === undefined ? {} : { instance: { name, host: 'simulated', pid: 1, version: '0', labels } }),
      },
    );
    const note = (what: string, detail = ''): void => {
      const { trace, nowMs } = context.world;
      trace.note(nowMs, null, what, { detail: `${options.name} ${detail}` });
    };
    core.events.on('connected', ({ endpoint }) => note('client connected', endpoint));
    core.events.on('disconnected', ({ reason }) => note('client disconnected', reason));
    core.events.on('sessionLost', () => {
      note('client session lost');
      context.world.onClientFailed(name, 'SESSION_LOST');
    });
    return core;
  }
}
