import { ReplicaError, type Clock, type Replica, type Timer } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { encodeCommandBatch, type StateMachine } from '@latchkey/state-machine';

const CHECK_INTERVAL_MS = 1_000;
/** A node that applies more entries than this in an interval frees its history with them. */
const BUSY_ENTRIES = 100;

export type HistoryReclaimerParts = {
  readonly clock: Clock;
  readonly machine: Pick<StateMachine, 'isTidy' | 'reclaim' | 'hasObsoleteRows' | 'lastApplied' | 'clusterVersion'>;
  readonly replica: Pick<Replica<unknown>, 'status' | 'propose'>;
};

/** Frees compacted history, in memory and in the store, on a node that gets too few entries to do so while applying them. */
export class HistoryReclaimer {
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly parts: HistoryReclaimerParts) {}

  start(): void {
    if (this.isStopped) return;
    const { clock, machine } = this.parts;
    const appliedBefore = machine.lastApplied;
    this.timer = clock.setTimer(CHECK_INTERVAL_MS, () => {
      if (machine.lastApplied - appliedBefore > BUSY_ENTRIES) this.start();
      else void this.freeHistory().then(() => this.start());
    });
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private async freeHistory(): Promise<void> {
    if (!this.parts.machine.isTidy) await schedulerOf(this.parts.clock).later(this.reclaim());
    if (!this.isStopped) await this.makeCheckpointDue();
  }

  private *reclaim(): Steps {
    while (!this.isStopped && this.parts.machine.reclaim()) yield;
  }

  /**
   * Proposes an empty entry, which allows the next periodic checkpoint. Only a checkpoint deletes rows, and there is at
   * most one per log index.
   */
  private async makeCheckpointDue(): Promise<void> {
    const { machine, replica } = this.parts;
    if (!machine.hasObsoleteRows || replica.status().checkpointIndex < machine.lastApplied) return;
    try {
      await replica.propose(encodeCommandBatch({ origin: { type: 'none' }, commands: [] }, machine.clusterVersion));
    } catch (error) {
      if (!(error instanceof ReplicaError)) throw error;
    }
  }
}
