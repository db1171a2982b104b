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
  private confirming: Promise<void> = Promise.resolve();

  constructor(private readonly options: ClaimChecksOptions) {
    this.timer = this.checkLater();
  }

  /** A write succeeded, which also checked the claim. */
  written(): void {
    this.hasWritten = true;
  }

  /** Checks the claim with a new call to the store. One that is in flight may have read it too early. */
  confirm(onConfirmed: () => void): void {
    const { logStore, onFailed } = this.options;
    if (logStore.confirmClaim === undefined) return this.queueEmptyWrite(onConfirmed);
    this.confirming = this.confirming.then(async () => {
      if (this.isClosed) return;
      try {
        await logStore.confirmClaim?.();
        onConfirmed();
      } catch (error) {
        if (!this.isClosed) onFailed(error);
      }
    });
  }

  /** Resolves when the confirmation in flight has ended. */
  close(): Promise<void> {
    this.isClosed = true;
    this.timer.cancel();
    return this.confirming;
  }

  /** An idle run writes at intervals, also between confirmations: these do not show that the store still takes writes. */
  private checkLater(): Timer {
    return this.options.clock.setTimer(CLAIM_CHECK_INTERVAL_MS, () => {
      this.timer = this.checkLater();
      const isKnown = this.hasWritten || this.isIdleCheckPending;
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
