import type { NodeId } from '@latchkey/raft';
import type { CheckpointFact, DiskFact, Invariant, Report, TurnFact } from './invariant.js';

type Seen = { readonly process: number; readonly appliedIndex: number };

/**
 * A disk's term, vote, checkpoint and log base never go back, even across restarts. Within a process, the applied index
 * never decreases, whether entries or snapshots move it. The term and commit index in memory may go back, because a
 * Raft core that is reloaded from the store knows only what was durable.
 * Source: Raft Figure 2; FAILURE-MODES 3, 32.
 */
export class MonotoneState implements Invariant {
  readonly name = 'monotoneState';
  private readonly seen = new Map<NodeId, Seen>();

  constructor(private readonly report: Report) {}

  diskWritten({ node, before, after }: DiskFact): void {
    if (after.currentTerm < before.currentTerm) {
      this.report(`the disk of ${node} went back from term ${before.currentTerm} to ${after.currentTerm}`);
    }
    const isSameTerm = after.currentTerm === before.currentTerm;
    if (isSameTerm && before.votedFor !== null && after.votedFor !== before.votedFor) {
      this.report(
        `the disk of ${node} changed its vote in term ${after.currentTerm} from ${before.votedFor} to ${after.votedFor ?? 'none'}`,
      );
    }
  }

  checkpointWritten({ node, baseBefore, checkpointBefore, disk: { base, checkpoint } }: CheckpointFact): void {
    if (base.index < baseBefore) this.report(`the log of ${node} began after ${baseBefore}, now after ${base.index}`);
    if ((checkpoint?.index ?? 0) < checkpointBefore) {
      this.report(`the checkpoint of ${node} went back from ${checkpointBefore} to ${checkpoint?.index ?? 0}`);
    }
  }

  turnEnded({ node, process, status }: TurnFact): void {
    const { appliedIndex } = status;
    const before = this.seen.get(node);
    if (before?.process === process && before.appliedIndex === appliedIndex) return;
    if (before?.process === process && appliedIndex < before.appliedIndex) {
      this.report(`${node} had applied up to ${before.appliedIndex}, now ${appliedIndex}`);
    }
    this.seen.set(node, { process, appliedIndex });
  }
}
