import { ReplicaError, type Clock, type Timer } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { revision, type ApplyResult, type Command, type StateReader } from '@latchkey/state-machine';
import type { BatchResult } from '../log/proposer.js';
import { RevisionAges } from './revision-ages.js';
import { RevisionSizes } from './revision-sizes.js';

export type HistoryCompactorOptions = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'revision' | 'revisionAgo' | 'compactRevision' | 'eventSteps'>;
  /** How many revisions to keep. 0 keeps all. */
  readonly keptRevisions: number;
  /** Size limit of the history. Ignored if `keptRevisions` is 0. */
  readonly maxBytes: number;
  /** Older revisions are compacted; 0 = no age limit. */
  readonly maxAgeMs: number;
  /** @throws ReplicaError */
  readonly propose: (commands: readonly Command[]) => Promise<BatchResult>;
};

/** History may exceed `keptRevisions` by this factor, so that not every write causes a compaction. */
const SLACK = 1.1;

/**
 * On the leader, proposes a compaction when the history exceeds its count, age or size limit. Every node tracks ages and
 * sizes, because it may become the leader.
 */
export class HistoryCompactor {
  private leads = false;
  private isProposing = false;
  private timer: Timer | null = null;
  private readonly ages: RevisionAges | null;
  private sizes: RevisionSizes;
  /** Whether `sizes` has yet to catch up with a restored history. */
  private isMeasuring = false;

  constructor(private readonly options: HistoryCompactorOptions) {
    this.sizes = new RevisionSizes(options.maxBytes);
    this.ages = options.maxAgeMs === 0 ? null : new RevisionAges(options.maxAgeMs);
    if (this.ages !== null) this.sampleAge(this.ages);
  }

  start(): void {
    this.leads = true;
    this.compactIfOverLimit();
  }

  stop(): void {
    this.leads = false;
  }

  /** Called by Nest when the node stops. */
  onModuleDestroy(): void {
    this.timer?.cancel();
  }

  /** To be called with every applied entry. */
  applied(result: Pick<ApplyResult, 'revisions'>): void {
    if (!this.isMeasuring) this.sizes.note(result);
    this.compactIfOverLimit();
  }

  /** To be called when the state was restored: its history counts too, or every restart would allow as much again. */
  replaced(): void {
    const { clock, keptRevisions, maxBytes } = this.options;
    if (keptRevisions === 0) return;
    this.sizes = new RevisionSizes(maxBytes);
    this.isMeasuring = true;
    void schedulerOf(clock).later(this.measureRestored(this.sizes));
  }

  private *measureRestored(sizes: RevisionSizes): Steps {
    const { reader } = this.options;
    for (let last = 0; last < reader.revision && this.sizes === sizes;) {
      last = Math.max(last, reader.compactRevision) + 1;
      const revisions = yield* reader.eventSteps(revision(last), { maxRevisions: 1, maxEvents: Infinity });
      if ('code' in revisions) {
        // A compaction has overtaken the read.
        if (reader.compactRevision >= last) continue;
        break;
      }
      sizes.note({ revisions });
      last = revisions[0]?.revision ?? reader.revision;
    }
    // After another restore, a newer job has taken over.
    if (this.sizes !== sizes) return;
    this.isMeasuring = false;
    this.compactIfOverLimit();
  }

  private compactIfOverLimit(): void {
    const { reader, keptRevisions } = this.options;
    if (!this.leads || this.isProposing || keptRevisions === 0) return;
    const isTooLong = reader.revisionAgo(Math.floor(keptRevisions * SLACK)) > reader.compactRevision;
    const target = Math.max(isTooLong ? reader.revisionAgo(keptRevisions) : 0, this.sizes.latestExcess() ?? 0);
    if (target > reader.compactRevision) this.compact(target);
  }

  private sampleAge(ages: RevisionAges): void {
    const { clock, reader } = this.options;
    ages.note(reader.revision, clock.nowMs());
    this.dropExpired(ages);
    this.timer = clock.setTimer(ages.stepMs, () => this.sampleAge(ages));
  }

  private dropExpired(ages: RevisionAges): void {
    const expired = ages.latestExpired(this.options.clock.nowMs());
    if (expired === null || !this.leads || this.isProposing) return;
    if (expired > this.options.reader.compactRevision) this.compact(expired);
  }

  private compact(target: number): void {
    this.isProposing = true;
    void this.propose([{ type: 'compact', revision: revision(target) }]);
  }

  private async propose(commands: readonly Command[]): Promise<void> {
    try {
      await this.options.propose(commands);
      // More may have become due meanwhile, and no further entry may follow.
      this.options.clock.defer(() => this.compactIfOverLimit());
    } catch (error) {
      // The next write tries again, or the next leader.
      if (!(error instanceof ReplicaError)) throw error;
    } finally {
      this.isProposing = false;
    }
  }
}
