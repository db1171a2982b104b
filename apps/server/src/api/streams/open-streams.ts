import type { EventEmitter } from 'node:events';
import { errorBody } from '@latchkey/contracts';
import { wireError, type ClusterNode } from '@latchkey/node-service';
import type { Clock, Timer } from '@latchkey/replica';
import type { EventStream } from './event-stream.js';

/** How long streams stay open without a leader. An election is over by then. */
const LEADERLESS_MS = 3_000;

export type OpenStreamsOptions = {
  readonly clock: Clock;
  readonly maxStreams: number;
  readonly node: Pick<ClusterNode, 'servingLeaderId' | 'onServingLeaderChanged'>;
};

/**
 * The open streams of server-sent events. A node that is cut off from the others hears of no changes, and its streams
 * would be silent as if there were none. So it ends them, and their clients reconnect, via a load balancer to another
 * node.
 */
export class OpenStreams {
  private readonly streams = new Set<Pick<EventStream, 'endWith'>>();
  private timer: Timer | null = null;

  constructor(private readonly options: OpenStreamsOptions) {
    options.node.onServingLeaderChanged(() => this.look());
  }

  /** Call before sending a stream's headers, in the same turn as `add`. @throws WireError if the node is at its limit */
  checkRoom(): void {
    const max = this.options.maxStreams;
    if (this.streams.size < max) return;
    const message = `this node is at its limit of ${max} event streams (LATCHKEY_MAX_EVENT_STREAMS)`;
    throw wireError('TOO_MANY', message, { limit: 'eventStreams', max });
  }

  /** @param response emits `close` when the stream is over */
  add(stream: Pick<EventStream, 'endWith'>, response: EventEmitter): void {
    this.streams.add(stream);
    response.once('close', () => this.streams.delete(stream));
    this.look();
  }

  private look(): void {
    const { clock, node } = this.options;
    if (node.servingLeaderId !== null || this.streams.size === 0) {
      this.timer?.cancel();
      this.timer = null;
      return;
    }
    this.timer ??= clock.setTimer(LEADERLESS_MS, () => {
      this.timer = null;
      const error = errorBody(
        'UNAVAILABLE',
        'this node has no leader, or cannot keep up with it, and may be stale; resume on another node',
      );
      for (const stream of this.streams) stream.endWith(error);
      this.streams.clear();
    });
  }
}
