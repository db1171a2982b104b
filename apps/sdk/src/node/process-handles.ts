import * as timers from 'node:timers';
import type { Clock, Timer } from '../ports/clock.js';
import type { Connection, Connector } from '../ports/connector.js';
import { DenseSet } from '../work/dense-set.js';
import { nodeClock, startTimeout } from './node-clock.js';

const { clearTimeout } = timers;
const BUSY_CHECK_MS = 10;

/** The timers and sockets of one client, which keep its process alive until `unref`. */
export class ProcessHandles {
  readonly clock: Clock = { ...nodeClock, setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback) };
  readonly #timers = new DenseSet<{ index: number; readonly timeout: NodeJS.Timeout }>();
  readonly #connections = new Set<Connection>();
  #keepsAlive = true;

  /** Follows the connections that the connector opens. */
  track(connector: Connector): Connector {
    return {
      open: (endpoint, listener, credentials) => {
        for (const each of this.#connections) if (each.isOver === true) this.#connections.delete(each);
        const connection = connector.open(endpoint, listener, credentials);
        this.#connections.add(connection);
        if (!this.#keepsAlive) connection.unref?.();
        return connection;
      },
    };
  }

  readonly unref = (isBusy: () => boolean): (() => void) => {
    this.#keepsAlive = false;
    for (const { timeout } of this.#timers) timeout.unref();
    for (const connection of this.#connections) connection.unref?.();
    const stayIfBusy = (): void => void (isBusy() && startTimeout(BUSY_CHECK_MS, () => undefined));
    process.on('beforeExit', stayIfBusy);
    return () => void process.off('beforeExit', stayIfBusy);
  };

  #setTimer(delayMs: number, callback: () => void): Timer {
    const timeout = startTimeout(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    const cancel = (): void => {
      this.#timers.delete(timer);
      clearTimeout(timeout);
    };
    const timer = { index: -1, timeout, cancel };
    this.#timers.add(timer);
    if (!this.#keepsAlive) timeout.unref();
    return timer;
  }
}
