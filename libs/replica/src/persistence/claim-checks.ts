import { CLAIM_CHECK_INTERVAL_MS } from '../limits.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { LogStore, PersistBatch } from '../ports/log-store.js';
import type { PersistPipeline } from './persist-pipeline.js';

export const EMPTY_BATCH: PersistBatch = { hardState: null, truncateFrom: null, entries: [] };

export type ClaimChecksOptions = {
  readonly logStore: LogStore;
  readonly halvesIdleChecks: boolean;
  readonly clock: Clock;
  readonly persists: PersistPipeline;
  readonly onFailed: (error: unknown) => void;
};

/** Detects that another process has claimed the store, during one run of the core (FAILURE-MODES 33). */
export class ClaimChecks {
  private timer: Timer;
  private hasWritten = false;
  private isIdleCheckPending = false;
  private isClosed = false;
  private confirmingCount = 0;
  private confirming: Promise<void> = Promise.resolve();

  constructor(private readonly options: ClaimChecksOptions) {
    this.timer = this.checkLater();
  }

  /** A confirmation is in flight, and another need not wait for it. */
  get mayOverlap(): boolean {
    return this.confirmingCount > 0 && this.options.logStore.overlapsConfirmations === true;
  }

  /** A write succeeded, which also checked the claim. */
  written(): void {
    this.hasWritten = true;
  }

  /** Checks the claim with a new call to the store. One that is in flight may have read it too early. */
  confirm(onConfirmed: () => void): void {
    const { logStore, onFailed } = this.options;
    if (logStore.confirmClaim === undefined) return this.queueEmptyWrite(onConfirmed);
    const ask = async (): Promise<void> => {
      if (this.isClosed) return;
      this.confirmingCount += 1;
      try {
        await logStore.confirmClaim?.();
        onConfirmed();
      } catch (error) {
        if (!this.isClosed) onFailed(error);
      }
      this.confirmingCount -= 1;
    };
    const early = logStore.overlapsConfirmations === true ? Promise.resolve().then(ask) : null;
    this.confirming = this.confirming.then(() => early ?? ask());
  }

  /** Resolves when the confirmations in flight have ended. */
  close(): Promise<void> {
    this.isClosed = true;
    this.timer.cancel();
    return this.confirming;
  }

  /** An idle run writes at intervals, also between confirmations: these do not show that the store still takes writes. */
  private checkLater(): Timer {
    return this.options.clock.setTimer(CLAIM_CHECK_INTERVAL_MS, () => {
      this.timer = this.checkLater();
      const { logStore, persists } = this.options;
      // On a store that can be slow for long, a check behind each write would double the time of the next.
      const isBeingChecked = this.isIdleCheckPending || (persists.isWriting && logStore.overlapsConfirmations === true);
      const isKnown = this.hasWritten || isBeingChecked;
      this.hasWritten = false;
      if (isKnown) return;
      this.isIdleCheckPending = true;
      this.hasWritten = this.options.halvesIdleChecks;
      this.queueEmptyWrite(() => {
        this.isIdleCheckPending = false;
        // No turn follows this check, so nothing else would start what has queued behind it.
        this.options.persists.startNext();
      });
      this.options.persists.startNext();
    });
  }

  private queueEmptyWrite(onDurable: () => void): void {
    const { logStore, persists } = this.options;
    persists.addBarrier({ run: async () => logStore.persist(EMPTY_BATCH), onDurable });
  }
}
