import type { RaftStatus } from '@latchkey/raft';
import { CLAIM_CHECK_INTERVAL_MS } from '../limits.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { LogStore, PersistBatch } from '../ports/log-store.js';
import type { PersistPipeline } from './persist-pipeline.js';

export const EMPTY_BATCH: PersistBatch = { hardState: null, truncateFrom: null, entries: [] };

/** An election ends within the time of this many writes after a node's latest one. */
const WRITES_PER_ELECTION = 3;

export type ClaimChecksOptions = {
  readonly logStore: LogStore;
  readonly halvesIdleChecks: boolean;
  readonly clock: Clock;
  readonly persists: PersistPipeline;
  readonly status: () => Pick<RaftStatus, 'leaderId' | 'writeDelayMs'>;
  readonly onIdleCheck: (durationMs: number) => void;
  readonly onFailed: (error: unknown) => void;
};

/** Detects that another process has claimed the store, during one run of the core (FAILURE-MODES 33). */
export class ClaimChecks {
  private timer: Timer;
  private hasWritten = false;
  private writtenAtMs = -Infinity;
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
    this.writtenAtMs = this.options.clock.nowMs();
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
      const { clock, persists } = this.options;
      // On a slow store, a check behind each write would double the time of the next.
      const isBeingChecked = this.isIdleCheckPending || persists.isWriting;
      const isKnown = this.hasWritten || isBeingChecked;
      this.hasWritten = false;
      if (isKnown || this.wouldDelayElection()) return;
      const startedAtMs = clock.nowMs();
      this.isIdleCheckPending = true;
      this.hasWritten = this.options.halvesIdleChecks;
      this.queueEmptyWrite(() => {
        this.isIdleCheckPending = false;
        this.writtenAtMs = clock.nowMs();
        this.options.onIdleCheck(this.writtenAtMs - startedAtMs);
        // No turn follows this check, so nothing else would start what has queued behind it.
        this.options.persists.startNext();
      });
      this.options.persists.startNext();
    });
  }

  /** A vote would wait behind the check. A node without a leader confirms no read, so its check can wait instead. */
  private wouldDelayElection(): boolean {
    const { leaderId, writeDelayMs } = this.options.status();
    return leaderId === null && this.options.clock.nowMs() < this.writtenAtMs + WRITES_PER_ELECTION * writeDelayMs;
  }

  private queueEmptyWrite(onDurable: () => void): void {
    const { logStore, persists } = this.options;
    persists.addBarrier({ run: async () => logStore.persist(EMPTY_BATCH), onDurable });
  }
}
