import type { Clock } from '@latchkey/replica';
import type { NodeEvents } from './node-events.js';

/**
 * How long a failure is reported. It is longer than the pause between two attempts, during which a full or read-only
 * store loads and looks healthy.
 */
const REPORT_FAILURE_MS = 10_000;

/** Remembers failures of the store that the replica's status shows only for a moment, or not at all. */
export class StoreFailures {
  private write: { readonly atMs: number; readonly summary: string } | null = null;
  private checkpoint: string | null = null;

  constructor(
    events: Pick<NodeEvents, 'onStoreFailed' | 'onCheckpointed'>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {
    events.onStoreFailed(({ operation, summary }) => {
      if (operation === 'log') this.write = { atMs: clock.nowMs(), summary };
      else this.checkpoint = summary;
    });
    events.onCheckpointed(() => (this.checkpoint = null));
  }

  /** Why a write to the log has recently failed, if one has. */
  recentWriteFailure(): string | null {
    const { write } = this;
    return write !== null && this.clock.nowMs() - write.atMs < REPORT_FAILURE_MS ? write.summary : null;
  }

  problems(): string[] {
    const { checkpoint } = this;
    const write = this.recentWriteFailure();
    return [
      ...(write === null ? [] : [`a write to its store failed in the last ${REPORT_FAILURE_MS / 1_000} s: ${write}`]),
      ...(checkpoint === null ? [] : [`its last checkpoint could not be saved: ${checkpoint}`]),
    ];
  }
}
