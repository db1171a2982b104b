import type { ResponseFrame } from '@latchkey/contracts';
import type { FailoverConnection } from '../connection/failover-connection.js';
import type { Clock } from '../ports/clock.js';

/**
 * Keeps listening to a node that was left for being slow. Under load every node is slow, so a client that discarded each late response
 * would never get one. Only one such connection is kept, the oldest, so that an overloaded cluster does not get many more.
 */
export class LateResponses {
  #close: (() => void) | null = null;

  constructor(
    private readonly connection: FailoverConnection,
    private readonly clock: Clock,
  ) {}

  /** @param onResponses returns whether more are expected */
  failOver(reason: string, listenMs: number, onResponses: (frame: ResponseFrame) => boolean): void {
    if (this.#close !== null) return this.connection.failOver(reason);
    const left = this.connection.detach(reason, {
      opened: () => undefined,
      announced: () => undefined,
      watch: () => undefined,
      responses: (frame) => {
        if (!onResponses(frame)) this.stop();
      },
      closed: () => this.stop(),
    });
    if (left === null) return;
    const timer = this.clock.setTimer(listenMs, () => this.stop());
    this.#close = () => {
      timer.cancel();
      left.close();
    };
  }

  stop(): void {
    const close = this.#close;
    this.#close = null;
    close?.();
  }
}
