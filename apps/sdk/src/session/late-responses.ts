import type { ResponseFrame } from '@latchkey/contracts';
import type { NodeConnection } from '../connection/node-connection.js';
import type { Clock, Timer } from '../ports/clock.js';

const MAX_KEPT = 4;

/**
 * Keeps listening to nodes that were left for being slow. Under load every node is slow, so a client that discarded each late response
 * would never get one. It keeps few connections, spread over the time of listening, so that an overloaded cluster does not get many more.
 */
export class LateResponses {
  readonly #kept = new Map<NodeConnection, Timer>();
  #keptAtMs = 0;

  constructor(private readonly clock: Clock) {}

  /** @param onResponses returns whether more are expected */
  listen(left: NodeConnection, listenMs: number, onResponses: (frame: ResponseFrame) => boolean): void {
    const nowMs = this.clock.nowMs();
    const isTooSoon = this.#kept.size > 0 && nowMs < this.#keptAtMs + listenMs / MAX_KEPT;
    if (isTooSoon || this.#kept.size === MAX_KEPT) return left.close();
    const close = (): void => this.#close(left);
    this.#keptAtMs = nowMs;
    this.#kept.set(left, this.clock.setTimer(listenMs, close));
    left.handTo({
      opened: () => undefined,
      announced: () => undefined,
      watch: () => undefined,
      responses: (frame) => {
        if (!onResponses(frame)) close();
      },
      closed: close,
    });
  }

  stop(): void {
    for (const left of this.#kept.keys()) this.#close(left);
  }

  #close(left: NodeConnection): void {
    this.#kept.get(left)?.cancel();
    this.#kept.delete(left);
    left.close();
  }
}
