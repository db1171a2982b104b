import { ClientCore, Latchkey, MainThreadHeartbeat, type Clock, type Connector } from '@latchkey/sdk-core';
import type { TestCluster } from '@latchkey/testing';
import { CORES } from '../../../apps/sdk/src/client-internals.js';

export type Condition = 'healthy' | 'frozen' | 'suspended' | 'silent';
type Held = { readonly isTimer: boolean; readonly call: () => void };

/** A real client of a test cluster, whose process can pause and whose network can hold messages back. */
export class PausableClient {
  readonly client: Latchkey;
  readonly core: ClientCore;
  /** The cluster's clock, which never pauses. */
  readonly time: Clock;
  /** The operations that it has sent. */
  readonly sent: string[] = [];
  #condition: Condition = 'healthy';
  #sinceMs = 0;
  #suspendedMs = 0;
  #held: Held[] = [];

  /** @param host lends its clock and its network */
  constructor(cluster: TestCluster, host: Latchkey) {
    const platform = CORES.get(host)?.platform;
    if (platform === undefined) throw new Error('the host is no client');
    const time = (this.time = platform.clock);
    const clock: Clock = {
      nowMs: () => time.nowMs() - this.#suspendedMs,
      wallMs: () => time.nowMs(),
      defer: (call) => time.defer(() => this.#run({ isTimer: true, call })),
      setTimer: (delayMs, callback) => {
        let isCancelled = false;
        time.setTimer(delayMs, () => this.#run({ isTimer: true, call: () => isCancelled || callback() }));
        return { cancel: () => void (isCancelled = true) };
      },
    };
    const endpoints = [cluster.connectOptions.endpoints].flat();
    const parts = { ...platform, clock, connector: this.#delaying(platform.connector) };
    const heartbeat = new MainThreadHeartbeat({ ...parts, endpoints, credentials: {} });
    this.core = new ClientCore(
      { ...parts, heartbeat },
      { endpoints, clientName: 'reader', sessionTtlMs: 10_000, requestTimeoutMs: 10_000 },
    );
    this.client = new Latchkey(this.core);
  }

  get isPaused(): boolean {
    return this.#condition === 'frozen' || this.#condition === 'suspended';
  }

  /** What was held back arrives only after the caller's next `await`. */
  become(condition: Condition): void {
    if (this.#condition === 'suspended') this.#suspendedMs += this.time.nowMs() - this.#sinceMs;
    [this.#condition, this.#sinceMs] = [condition, this.time.nowMs()];
    queueMicrotask(() => this.#held.splice(0).forEach((each) => this.#run(each)));
  }

  #run(task: Held): void {
    if (this.isPaused || (this.#condition === 'silent' && !task.isTimer)) this.#held.push(task);
    else task.call();
  }

  #delaying(connector: Connector): Connector {
    return {
      open: (endpoint, listener, credentials) => {
        let isClosed = false;
        const deliver = (call: () => void): void => this.#run({ isTimer: false, call: () => isClosed || call() });
        const connection = connector.open(
          endpoint,
          {
            opened: () => deliver(() => listener.opened()),
            announced: (announcement) => deliver(() => listener.announced(announcement)),
            responses: (frame) => deliver(() => listener.responses(frame)),
            watch: (frame) => deliver(() => listener.watch(frame)),
            closed: (end) => deliver(() => listener.closed(end)),
          },
          credentials,
        );
        return {
          send: (frame) => {
            this.sent.push(...frame[2].map(([, { op }]) => op));
            connection.send(frame);
          },
          close: () => {
            isClosed = true;
            connection.close();
          },
        };
      },
    };
  }
}
