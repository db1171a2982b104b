import { Bottleneck } from './bottleneck.js';

/** How messages travel from one node to another, in this direction. */
export type LinkBehaviour = {
  readonly latencyMs: () => number;
  readonly dropRate: number;
  readonly duplicateRate: number;
  /** Messages may overtake each other. */
  readonly reorders: boolean;
  /** The bandwidth of each connection in each direction. Default: unlimited. */
  readonly bytesPerMs?: number;
};

/** One direction between two nodes. */
export class Link {
  /** Nothing gets through. */
  isBlocked = false;
  /** Everything that is sent waits until this time. */
  cloggedUntilMs = 0;
  readonly channels = { main: new Bottleneck(4 * 1024), bulk: new Bottleneck() };
  private lastArrivalMs = 0;

  arrivalMs(nowMs: number, behaviour: LinkBehaviour): number {
    const arrival = Math.max(nowMs, this.cloggedUntilMs) + behaviour.latencyMs();
    if (behaviour.reorders) return arrival;
    this.lastArrivalMs = Math.max(arrival, this.lastArrivalMs);
    return this.lastArrivalMs;
  }
}
