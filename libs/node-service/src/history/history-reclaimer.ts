import { ReplicaError, type Clock, type Replica, type Timer } from '@latchkey/replica';
import { encodeCommandBatch, type StateMachine } from '@latchkey/state-machine';

const CHECK_INTERVAL_MS = 1_000;
/** Between two steps of up to 10 ms each. */
const STEP_PAUSE_MS = 10;
/** A node that applies more entries than this in an interval frees its history with them. */
const BUSY_ENTRIES = 100;

export type HistoryReclaimerParts = {
  readonly clock: Clock;
  readonly machine: Pick<StateMachine, 'reclaim' | 'hasObsoleteRows' | 'lastApplied' | 'clusterVersion'>;
  readonly replica: Pick<Replica<unknown>, 'status' | 'propose'>;
};

/** Frees compacted history, in memory and in the store, on a node that gets too few entries to do so while applying them. */
export class HistoryReclaimer {
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly parts: HistoryReclaimerParts) {}

  start(): void {
    this.schedule(CHECK_INTERVAL_MS);
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private schedule(delayMs: number): void {
    if (this.isStopped) return;
    const { clock, machine } = this.parts;
    const appliedBefore = machine.lastApplied;
    this.timer = clock.setTimer(delayMs, () => {
      if (machine.lastApplied - appliedBefore > BUSY_ENTRIES) this.schedule(CHECK_INTERVAL_MS);
      else if (machine.reclaim()) this.schedule(STEP_PAUSE_MS);
      else void this.makeCheckpointDue().then(() => this.schedule(CHECK_INTERVAL_MS));
    });
  }

  /** Only a checkpoint deletes rows, and there is at most one per log index: an empty entry allows the next periodic one. */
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
