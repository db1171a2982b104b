import type { ClientCore, Lock } from '@latchkey/sdk-core';
import { UNIQUE_VALUES_PREFIX } from '../invariants/effect-once.js';
import { DataClient } from './data-client.js';
import type { HistoryRecorder } from './history-recorder.js';
import { SdkClient, type ClientWorld } from './sdk-client.js';

const WAITERS = 3;
const POLL_MS = 10;

type Opened = { readonly sdk: SdkClient; readonly core: ClientCore };

/** Probes whether the cluster serves requests, for the liveness phase. */
export class Prober {
  private attempts = 0;
  private clientCount = 0;
  private readonly clients: SdkClient[] = [];

  constructor(
    private readonly context: ClientWorld,
    private readonly history: HistoryRecorder,
    private readonly parts: {
      readonly newClient: (number: number) => SdkClient;
      /** Returns the nodes that a new client should connect to. */
      readonly nodeIds: () => readonly string[];
    },
  ) {}

  /** A fresh write and a linearizable read; tries until it works. */
  async writeAndRead(): Promise<boolean> {
    const { sdk, core } = await this.opened();
    const client = new DataClient(this.context, sdk, { keyCount: 1, thinkMs: 0, history: this.history });
    const key = `${UNIQUE_VALUES_PREFIX}liveness`;
    while (!(await client.write(core, key, this.history.nextValue()))) await this.context.world.sleep(POLL_MS);
    while (!(await client.read(core, key))) await this.context.world.sleep(POLL_MS);
    return true;
  }

  /** Checks that several waiters get a lock in order, each after the previous release. Retries until that succeeds. */
  async takesLocksInOrder(): Promise<boolean> {
    while (!(await this.takeTurns())) await this.context.world.sleep(POLL_MS);
    return true;
  }

  /** Ends the sessions, so that nothing is left of them. */
  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }

  /** Makes one attempt. Returns false if the order was wrong, a request failed or a session was lost. */
  private async takeTurns(): Promise<boolean> {
    this.attempts += 1;
    const name = `liveness${this.attempts}`;
    const turns: { readonly lock: Promise<Lock | null>; isGranted: boolean }[] = [];
    for (let place = 0; place < WAITERS; place += 1) {
      const { sdk, core } = await this.opened();
      const turn = { lock: this.acquire(sdk, core, name), isGranted: false };
      void turn.lock.then((lock) => (turn.isGranted = lock !== null));
      turns.push(turn);
      const leaseId = core.session?.id ?? '';
      // Wait for this queue entry before starting the next waiter.
      if (!(await this.waitForKey(core, `locks/${name}/${leaseId}`))) return false;
    }
    for (const [place, { lock }] of turns.entries()) {
      const granted = await lock;
      if (granted === null || turns.slice(place + 1).some(({ isGranted }) => isGranted)) return false;
      try {
        await granted.release();
      } catch {
        return false;
      }
    }
    return true;
  }

  private async acquire(sdk: SdkClient, core: ClientCore, name: string): Promise<Lock | null> {
    try {
      return await SdkClient.publicApiOf(core).lock(name).acquire();
    } catch (error) {
      sdk.expect(error, ['UNAVAILABLE', 'OVERLOADED', 'CLIENT_CLOSED']);
      return null;
    }
  }

  /** Waits until the key exists. Returns false if the session is lost first. */
  private async waitForKey(core: ClientCore, key: string): Promise<boolean> {
    const { session } = core;
    while (core.session === session) {
      try {
        if ((await core.requests.call({ op: 'get', key })).record !== null) return true;
      } catch {
        // Retry.
      }
      await this.context.world.sleep(POLL_MS);
    }
    return false;
  }

  private async opened(): Promise<Opened> {
    for (;;) {
      this.clientCount += 1;
      const sdk = this.parts.newClient(this.clientCount);
      this.clients.push(sdk);
      const core = await sdk.opened(this.parts.nodeIds());
      if (core !== null) return { sdk, core };
      await this.context.world.sleep(POLL_MS);
    }
  }
}
