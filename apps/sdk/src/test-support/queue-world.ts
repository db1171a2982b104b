import { vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import type { EntryRequest } from '../locks/entry-request.js';
import type { HeldEntry } from '../locks/held-entry.js';
import { LocalMutexes } from '../locks/local-mutexes.js';
import { QueueClient, type QueueClientParts } from '../locks/queue-client.js';
import type { KeptLease } from '../session/kept-lease.js';
import { Sleeps } from '../waiting/sleeps.js';
import { StartedWork } from '../work/started-work.js';
import { SESSION_TTL_MS, track } from './client-world.js';
import { LeaseWorld } from './lease-world.js';
import { ManualRequests } from './manual-requests.js';

/** A queue client whose requests the test answers. A session lasts until the test ends it, and the next one comes at once. */
export class QueueWorld {
  readonly clock = new VirtualClock({ isForSdk: true });
  readonly requests = new ManualRequests();
  readonly sessions: KeptLease[] = [];
  readonly releaseAbandoned = vi.fn<QueueClientParts['abandoned']['release']>();
  readonly sessionNeeded = vi.fn<() => void>();
  readonly queues: QueueClient;
  readonly #leases = new LeaseWorld();

  constructor() {
    const { clock } = this;
    const live = (): KeptLease | null => this.sessions.find(({ isLive }) => isLive) ?? null;
    this.queues = new QueueClient({
      ...{ clock, requests: this.requests.port, watches: Object({ room: 1 }), instance: null },
      ...{ work: new StartedWork(), sleeps: new Sleeps(clock), mutexes: new LocalMutexes(clock) },
      ...{ sessionNeeded: this.sessionNeeded, whyUnanswered: () => 'no node' },
      abandoned: { has: () => false, release: this.releaseAbandoned },
      sessions: {
        get live() {
          return live();
        },
        whenReady: () => this.newSession(),
      },
    });
  }

  get session(): KeptLease {
    const session = this.sessions.at(-1);
    if (session === undefined) throw new Error('no session was needed');
    return session;
  }

  async newSession(): Promise<KeptLease> {
    this.sessions.push(await this.#leases.grant(SESSION_TTL_MS));
    return this.session;
  }

  pass(ms = 0): Promise<void> {
    return this.clock.advance(ms);
  }

  /** Asks for the lock `a`. The test responds. */
  async ask(request: Partial<EntryRequest> = {}): Promise<ReturnType<typeof track>> {
    const outcome = track(this.queues.acquire({ space: 'locks', name: 'a', ...request }));
    await this.pass();
    return outcome;
  }

  grant(fencingToken = 7): Promise<void> {
    return this.requests.respond('acquire', { fencingToken, revision: fencingToken });
  }

  async hold(request: Partial<EntryRequest> = {}, fencingToken = 7): Promise<HeldEntry> {
    const outcome = await this.ask(request);
    await this.grant(fencingToken);
    if (outcome.state !== 'resolved') throw new Error(`the lock is not held: ${String(outcome.value)}`);
    return Object(outcome.value);
  }
}
