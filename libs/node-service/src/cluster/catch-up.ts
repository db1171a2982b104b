import type { Clock, Replica, ReplicaPhase } from '@latchkey/replica';
import type { PartLogger } from '../ports/loggers.js';
import type { ServingBarrier } from './upgrade/serving-barrier.js';
import type { VersionFloor } from './upgrade/version-floor.js';
import { AdmissionWait } from './admission-wait.js';
import { Listeners } from '../runtime/listeners.js';
import type { NodeEvents } from './node-events.js';

const PAUSE_MS = 50;

const HAS_ENDED: ReadonlySet<ReplicaPhase> = new Set(['removed', 'stopped', 'failed']);

type CatchUpParts = {
  readonly replica: Pick<Replica<unknown>, 'status'>;
  readonly barrier: Pick<ServingBarrier, 'readBarrier'>;
  readonly floor: Pick<VersionFloor, 'report'>;
  readonly events: Pick<NodeEvents, 'onRoleChanged'>;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/** Waits until this node has applied all that the cluster has acknowledged: at its start, and after each loss of its leader. */
export class CatchUp {
  isDone = false;
  wasEverDone = false;
  private readonly listeners = new Listeners<null>();
  readonly onDone = this.listeners.add;
  private leaderLosses = 0;
  private isStopped = false;

  constructor(private readonly parts: CatchUpParts) {}

  start(): void {
    void this.run();
    this.parts.events.onRoleChanged(({ leaderId }) => {
      if (leaderId !== null) return;
      // The node must catch up again: it may be cut off, or without its database, for hours.
      this.leaderLosses += 1;
      if (!this.isDone) return;
      this.isDone = false;
      void this.run();
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  private async run(): Promise<void> {
    const { replica, barrier, floor, clock, logger } = this.parts;
    const admissionWait = new AdmissionWait({ clock, replica, logger });
    while (!this.isStopped && !this.isDone) {
      try {
        const { leaderLosses } = this;
        await barrier.readBarrier();
        this.wasEverDone = true;
        this.isDone = leaderLosses === this.leaderLosses;
        this.listeners.tell(null);
      } catch {
        // No leader within the read's time.
        if (HAS_ENDED.has(replica.status().phase)) return;
        admissionWait.look();
        floor.report();
        // Pause, because a read fails at once until the node is admitted.
        await new Promise<void>((resolve) => void clock.setTimer(PAUSE_MS, resolve));
      }
    }
  }
}
