import type { Clock } from '@latchkey/replica';
import type { NodeEvents } from './node-events.js';

const REPORT_MS = 60_000;

/** Remembers the peers whose state hash recently differed from this node's. */
export class StateMismatches {
  private readonly seenAtMs = new Map<string, number>();

  constructor(
    events: Pick<NodeEvents, 'onStateDiffers'>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {
    events.onStateDiffers(({ peer }) => this.seenAtMs.set(peer, clock.nowMs()));
  }

  problems(): string[] {
    for (const [peer, atMs] of this.seenAtMs) if (this.clock.nowMs() - atMs >= REPORT_MS) this.seenAtMs.delete(peer);
    return [...this.seenAtMs.keys()].map((peer) => `its state differed from that of ${peer} in the last minute`);
  }
}
