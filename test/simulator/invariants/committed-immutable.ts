import { term as termOf } from '@latchkey/raft';
import type { ClusterView } from './cluster-view.js';
import { isOnQuorum } from './durable-quorum.js';
import type { DiskFact, Invariant, Report } from './invariant.js';

/**
 * A committed entry is never removed from a disk. There is one exception: a slow disk may complete an overwrite by a
 * leader whose term precedes the one in which the entry was committed. A quorum must then hold the entry without that
 * disk.
 * Source: FAILURE-MODES 7.
 */
export class CommittedImmutable implements Invariant {
  readonly name = 'committedImmutable';

  constructor(
    private readonly report: Report,
    private readonly view: ClusterView,
  ) {}

  diskWritten({ node, removedFrom, removedChains, disk }: DiskFact): void {
    const { committedIndex } = this.view;
    if (removedFrom === null || removedFrom > committedIndex) return;
    const committed = this.view.committedChainAt(removedFrom);
    const wasCommitted = removedChains[0] === committed;
    if (!wasCommitted || disk.chainAt(removedFrom) === committed) return;
    const instead = disk.termAt(removedFrom);
    const wasDecidedBefore = instead !== null && removedFrom > this.view.committedBefore(termOf(instead + 1));
    if (wasDecidedBefore && isOnQuorum(this.view, committedIndex)) return;
    this.report(`${node} removed entry ${removedFrom}, which was committed (up to ${committedIndex})`);
  }
}
