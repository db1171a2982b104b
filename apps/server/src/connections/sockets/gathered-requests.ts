import { AsyncResource } from 'node:async_hooks';
import type { Duplex } from 'node:stream';
import timers from 'node:timers';

// Captured at import: a callback lost to a host's fake timers would hold back requests for good.
const { setImmediate } = timers;

/**
 * Starts the requests of a turn together, once Node has read all sockets. Their promise callbacks then alternate, so each step
 * of Fastify and Nest runs for all of them in a row. That takes much less CPU than a whole request after each read.
 */
export class GatheredRequests {
  private readonly usedConnections = new WeakSet<Duplex>();
  private readonly waiting: (() => void)[] = [];
  private countInTurn = 0;
  /** Whether the last turn that had requests had only one. */
  private wasAlone = true;

  /** Calls `start` now, or at the end of this turn. It must not throw. */
  add(connection: Duplex, start: () => void): void {
    if (!this.usedConnections.has(connection)) {
      // A probe may end its side together with its only request, and Node drops a response that is written after that.
      this.usedConnections.add(connection);
      return start();
    }
    this.countInTurn += 1;
    if (this.countInTurn === 1) setImmediate(this.endTurn);
    // Under load the first request waits too, or it would often get a log entry of its own.
    if (this.countInTurn === 1 && this.wasAlone) return start();
    // Instrumentation would otherwise take all of them for the turn's first request.
    const context = new AsyncResource('GatheredRequest');
    this.waiting.push(() => context.runInAsyncScope(start));
  }

  private readonly endTurn = (): void => {
    this.wasAlone = this.countInTurn === 1;
    this.countInTurn = 0;
    for (const start of this.waiting.splice(0)) start();
  };
}
