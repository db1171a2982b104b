import type { Invariant, MissingValueFact, Report } from './invariant.js';

/**
 * A value that was evicted from memory stays on disk for as long as clients can read its version. This holds because
 * only checkpointed values are evicted, and a checkpoint is replaced only by a later one.
 * Source: the contracts of `CheckpointStore.readRows` and `CheckpointedStateMachine.changesSaved`.
 */
export class OldValues implements Invariant {
  readonly name = 'oldValues';

  constructor(private readonly report: Report) {}

  valueMissing({ node, record, isReadable, appliedIndex, disk }: MissingValueFact): void {
    if (!isReadable || disk.damage !== null) return;
    // A leader's snapshot has replaced the checkpoint, and the node is about to restore its state from it.
    const isOfLaterState = disk.checkpoint !== null && disk.checkpoint.index > appliedIndex;
    if (isOfLaterState) return;
    const at = `revision ${record.modRevision} of ${JSON.stringify(record.key)}`;
    this.report(
      `${node} has the value of ${at} neither in memory nor in the checkpoint at ${disk.checkpoint?.index ?? 0}`,
    );
  }
}
