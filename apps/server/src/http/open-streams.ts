import type { ServerResponse } from 'node:http';
import { errorBody } from '@latchkey/contracts';
import type { ClusterNode } from '@latchkey/node-service';
import type { Clock, Timer } from '@latchkey/replica';
import type { EventStream } from './event-stream.js';

/** An election is over by then. */
const LEADERLESS_MS = 3_000;

export type OpenStreamsOptions = {
  readonly clock: Clock;
  readonly node: Pick<ClusterNode, 'leaderId' | 'onLeaderChanged'>;
};

/**
 * Streams of server-sent events. A node that is cut off from the others hears of no changes, and its streams would be silent as if
 * there were none: so they end, and their clients come back, by way of a load balancer to another node.
 */
export class OpenStreams {
  private readonly streams = new Set<EventStream>();
  private timer: Timer | null = null;

  constructor(private readonly options: OpenStreamsOptions) {
    options.node.onLeaderChanged(() => this.look());
  }

  add(stream: EventStream, response: ServerResponse): void {
    this.streams.add(stream);
    response.once('close', () => this.streams.delete(stream));
    this.look();
  }

  private look(): void {
    const { clock, node } = this.options;
    if (node.leaderId !== null || this.streams.size === 0) {
      this.timer?.cancel();
      this.timer = null;
      return;
    }
    this.timer ??= clock.setTimer(LEADERLESS_MS, () => {
      this.timer = null;
      const error = errorBody('UNAVAILABLE', 'this node knows no leader and may be behind; go on at another');
      for (const stream of this.streams) stream.endWith(error);
      this.streams.clear();
    });
  }
}
