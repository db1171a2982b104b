import { ReplicaError, type Clock, type Replica } from '@latchkey/replica';

/** Either amount takes about as long to read as the rest of a preview. */
export const MAX_TAIL_BYTES = 2 * 1024 * 1024;
export const MAX_TAIL_REVISIONS = 5_000;
/** At this pace the history is compacted before a regular checkpoint saves it. Saving all of it would cost a third of the throughput. */
export const BURST = { revisions: 2_000, withinMs: 500 };

/** Asks for checkpoints under heavy writes, because a takeover reads the log after the last one before its first renewal. */
export class ShortTail {
  private byteCount = 0;
  private fromRevision: number | null = null;
  private isSaving = false;

  constructor(
    private readonly replica: Pick<Replica<unknown>, 'checkpoint'>,
    private readonly state: { readonly revision: number },
    private readonly clock: Pick<Clock, 'setTimer'>,
  ) {}

  logGrew(byteCount: number): void {
    const { revision } = this.state;
    this.byteCount += byteCount;
    this.fromRevision ??= revision;
    if (this.isSaving || (this.byteCount < MAX_TAIL_BYTES && revision - this.fromRevision < MAX_TAIL_REVISIONS)) return;
    this.isSaving = true;
    this.saveAfterBurst();
  }

  private saveAfterBurst(): void {
    const { revision } = this.state;
    this.clock.setTimer(BURST.withinMs, () =>
      this.state.revision - revision >= BURST.revisions ? this.saveAfterBurst() : void this.save(),
    );
  }

  private async save(): Promise<void> {
    [this.byteCount, this.fromRevision] = [0, this.state.revision];
    try {
      await this.replica.checkpoint('now');
    } catch (error) {
      // The replica reports a store that fails.
      if (!(error instanceof ReplicaError)) throw error;
    }
    this.isSaving = false;
    this.logGrew(0);
  }
}
