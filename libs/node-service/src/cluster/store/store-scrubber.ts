import {
  LogStoreError,
  type Clock,
  type Replica,
  type StoreVerifier,
  type Timer,
  type VerifiedPage,
} from '@latchkey/replica';
import type { PartLogger } from '../../ports/loggers.js';

/** What is read and checked in one go: a few milliseconds of the database and of this process. */
export const SCRUB_PAGE_BYTES = 128 * 1024;
/**
 * A page is followed by a pause of this many times its duration, so that scrubbing takes at most 2 % of the time of the
 * database and of this process.
 */
export const SCRUB_PAUSE_FACTOR = 49;
/**
 * The longest pause, for each `SCRUB_ROWS_PER_PAUSE` rows. A page that would need a longer one spent its time waiting,
 * not working.
 */
export const SCRUB_PAUSE_MAX_MS = 2_000;
export const SCRUB_ROWS_PER_PAUSE = 50_000;
/** A full page may have waited for a narrow link to the database. The scrub takes at most a tenth of that link. */
const FULL_PAGE_PAUSE_FACTOR = 9;
/** A page that would need more has waited for a database that hung. */
const FULL_PAGE_PAUSE_MAX_MS = 60_000;
/** A store that counts its statements gets this many per interval, and at least one per `MAX_STATEMENT_PAUSE_MS`. */
const STATEMENTS_PER_INTERVAL = 15;
const MAX_STATEMENT_PAUSE_MS = 2_000;
/** A failure to scrub is logged at most this often, because the database may be down for long. */
const FAILURE_LOG_INTERVAL_MS = 60_000;

export type StoreScrubberOptions = {
  readonly clock: Clock;
  readonly verifier: StoreVerifier;
  readonly replica: Pick<Replica<unknown>, 'status' | 'storeFoundCorrupt'>;
  readonly logger: PartLogger;
  /** The time from the end of one pass to the start of the next. 0 turns scrubbing off. */
  readonly intervalMs: number;
  /** Nodes that start together scrub in turn, so that their links are not all busy at once. */
  readonly place: { readonly number: number; readonly of: number };
};

/**
 * Repeatedly reads all durable data and checks that it is what was written. Damage in data that is never read would
 * otherwise be found only at the next start, when the other copies may be damaged too (FAILURE-MODES 29, 34).
 */
export class StoreScrubber {
  private pages = 0;
  private passes = 0;
  private failures = 0;
  private cleanPassStartMs = -Infinity;
  private timer: Timer | null = null;
  private wake: () => void = () => undefined;
  private isStopped = false;
  private nextFailureLogMs = 0;

  constructor(private readonly options: StoreScrubberOptions) {}

  /** The pages checked since the start. */
  get verifiedPages(): number {
    return this.pages;
  }

  /** The passes since the start that found no damage. */
  get verifiedPasses(): number {
    return this.passes;
  }

  /** The passes since the start that found damage. */
  get damagedPasses(): number {
    return this.failures;
  }

  /** Whether a pass has started after this time and found no damage. */
  hasVerifiedSince(timeMs: number): boolean {
    return this.cleanPassStartMs > timeMs;
  }

  /** Starts scrubbing. Call it once the store is loaded. */
  start(): void {
    if (this.options.intervalMs > 0 && !this.isStopped) void this.run();
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.wake();
  }

  private async run(): Promise<void> {
    const { intervalMs, place } = this.options;
    for (let pauseMs = (intervalMs * (place.number + 1)) / place.of; ; pauseMs = intervalMs) {
      await this.pause(pauseMs);
      if (this.isStopped) return;
      // In any other phase the store is not in use, or is known to be lost.
      if (this.options.replica.status().phase === 'running') await this.pass();
    }
  }

  private async pass(): Promise<void> {
    const startMs = this.options.clock.nowMs();
    const pages = this.options.verifier.verify({ maxBytesPerPage: SCRUB_PAGE_BYTES })[Symbol.asyncIterator]();
    try {
      while (await this.nextPage(pages)) {
        if (this.isStopped) return;
      }
      this.passes += 1;
      this.cleanPassStartMs = startMs;
    } catch (error) {
      this.failed(error);
    } finally {
      // Releases the store's resources. A failure to do so says nothing about the data that was read.
      await pages.return?.().catch(() => undefined);
    }
  }

  /** Checks one page and then pauses. Returns false at the end of the pass. */
  private async nextPage(pages: AsyncIterator<VerifiedPage>): Promise<boolean> {
    const { clock, intervalMs } = this.options;
    const startedAtMs = clock.nowMs();
    const { done, value } = await pages.next();
    if (done === true) return false;
    this.pages += 1;
    const maxPauseMs = SCRUB_PAUSE_MAX_MS * Math.max(1, value.rowCount / SCRUB_ROWS_PER_PAUSE);
    const tookMs = clock.nowMs() - startedAtMs;
    const pauseMs = Math.min(maxPauseMs, tookMs * SCRUB_PAUSE_FACTOR);
    const linkPauseMs =
      value.byteCount >= SCRUB_PAGE_BYTES ? Math.min(tookMs * FULL_PAGE_PAUSE_FACTOR, FULL_PAGE_PAUSE_MAX_MS) : 0;
    const statementPauseMs = Math.min(MAX_STATEMENT_PAUSE_MS, intervalMs / STATEMENTS_PER_INTERVAL);
    await this.pause(Math.max(pauseMs, linkPauseMs, (value.statementCount ?? 0) * statementPauseMs));
    return true;
  }

  private failed(error: unknown): void {
    if (this.isStopped) return;
    const { clock, logger, replica } = this.options;
    // Every expected failure of a store is a LogStoreError, so anything else is a bug.
    if (!(error instanceof LogStoreError)) throw error;
    if (error.code === 'corrupt') {
      this.failures += 1;
      logger.error('database corruption detected', { error: error.message });
      replica.storeFoundCorrupt(error);
      return;
    }
    if (clock.nowMs() < this.nextFailureLogMs) return;
    this.nextFailureLogMs = clock.nowMs() + FAILURE_LOG_INTERVAL_MS;
    logger.info('database scrub failed', { code: error.code, error: error.message });
  }

  private pause(delayMs: number): Promise<void> {
    if (this.isStopped) return Promise.resolve();
    return new Promise((resolve) => {
      this.wake = resolve;
      this.timer = this.options.clock.setTimer(delayMs, resolve);
    });
  }
}
