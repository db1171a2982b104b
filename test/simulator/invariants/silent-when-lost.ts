import type { NodeId } from '@latchkey/raft';
import type { ClusterView } from './cluster-view.js';
import type { DiskView, Invariant, Report, SentFact } from './invariant.js';
import { voterSetsOf } from './quorum.js';

/**
 * A node whose store has lost data sends no Raft messages, such as votes or acknowledgements, until it has reset its
 * store or is no longer a voter.
 * Source: FAILURE-MODES 32.
 */
export class SilentWhenLost implements Invariant {
  readonly name = 'silentWhenLost';
  /** The stores, by node and `historyCount`, that may continue despite their data loss. */
  private readonly exemptStores = new Set<string>();

  constructor(
    private readonly report: Report,
    private readonly view: ClusterView,
  ) {}

  sent({ from, message }: SentFact): void {
    const disk = this.view.disks.get(from);
    if (message.type !== 'raft' || disk === undefined) return;
    const isLost = disk.damage?.type === 'lost' && !this.mayContinue(from, disk);
    if (!isLost && (disk.identity?.lost ?? null) === null) return;
    this.report(`${from} sent a ${message.message.type}, and its disk has lost what it held`);
  }

  /**
   * The cluster does not rely on a non-voter's data, so a non-voter may continue with what it has left. It catches up
   * before it is promoted again.
   */
  private mayContinue(node: NodeId, { historyCount }: DiskView): boolean {
    const history = `${node} ${historyCount}`;
    const latest = this.view.memberships.at(-1)?.membership;
    const hasVote = latest !== undefined && voterSetsOf(latest).some((voters) => voters.includes(node));
    if (!hasVote) this.exemptStores.add(history);
    return this.exemptStores.has(history);
  }
}
