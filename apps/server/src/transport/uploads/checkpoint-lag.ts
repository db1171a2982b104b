import type { NodeEvents } from '@latchkey/node-service';
import type { Replica } from '@latchkey/replica';

/** The amount after which a checkpoint is due anyway. */
export const MAX_UNSAVED_BYTES = 64 * 1024 * 1024;

/** Until a checkpoint holds them, written values are in memory three times: in the log, in the state, and in the save. */
export class CheckpointLag {
  private unsavedBytes = 0;
  private isAsking = false;

  /** @param onSaved called when `isBehind` may have become false */
  constructor(
    events: Pick<NodeEvents, 'onPersisted' | 'onCheckpointed'>,
    private readonly replica: Pick<Replica<unknown>, 'checkpoint'>,
    private readonly onSaved: () => void,
  ) {
    events.onPersisted(({ byteCount }) => (this.unsavedBytes += byteCount));
    events.onCheckpointed(() => this.saved());
  }

  /** Also asks for the checkpoint that ends the lag. */
  isBehind(): boolean {
    if (this.unsavedBytes < MAX_UNSAVED_BYTES) return false;
    if (!this.isAsking) void this.ask();
    return true;
  }

  private async ask(): Promise<void> {
    this.isAsking = true;
    // The replica reports a store that fails, and has its own bound for that case.
    await this.replica.checkpoint().catch(() => undefined);
    this.isAsking = false;
    this.saved();
  }

  private saved(): void {
    this.unsavedBytes = 0;
    this.onSaved();
  }
}
