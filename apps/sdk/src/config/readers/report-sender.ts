import { hasCode } from '../../errors/latchkey-error.js';
import { CoalescedTask } from '../coalesced-task.js';
import type { ReaderReport } from './reader.js';
import { Retries, type SessionParts } from './retries.js';

type SenderParts = SessionParts & {
  readonly reader: number;
  readonly label: string;
  /** Returns the current report, or null once the reader is closed. */
  readonly report: () => ReaderReport | null;
  /** Whether the cluster takes acceptances with renewals. */
  readonly takesAccepted: () => boolean;
  /** The cluster has stored a report, or refused one. */
  readonly attempted: (isStored: boolean) => void;
  /** The reader is closed, and the cluster no longer lists it. */
  readonly ended: () => void;
};

/**
 * Keeps the cluster's copy of one reader's report up to date, under one session. Only the newest report is sent, and none for a
 * reader that goes on accepting.
 */
export class ReportSender {
  readonly #sending = new CoalescedTask(() => this.#sendUntilCurrent());
  readonly #retries: Retries;
  /** What the cluster has. Undefined after a request whose outcome is unknown. */
  #stored: ReaderReport | null | undefined = null;
  #isStopped = false;

  constructor(private readonly parts: SenderParts) {
    this.#retries = new Retries(parts, `${parts.label} is not reported, so checks and roll-outs may miss it`);
  }

  /** The revision that the reader has accepted, if that is all that has changed since its stored report. */
  get unreportedRevision(): number | null {
    const [stored, report] = [this.#stored, this.parts.report()];
    return stored && report && isAccepting(stored) && isAccepting(report) && report.revision > stored.revision
      ? report.revision
      : null;
  }

  /** Resolves when the cluster has the present report, or cannot take one. */
  update(): Promise<void> {
    return this.#sending.request();
  }

  connected(): void {
    this.#retries.wake();
    void this.update();
  }

  stop(): void {
    this.#isStopped = true;
    this.#retries.wake();
  }

  async #sendUntilCurrent(): Promise<void> {
    while (!this.#isStopped) {
      const report = this.parts.report();
      if (this.#stored === null && report === null) return this.parts.ended();
      if (this.parts.takesAccepted() && this.unreportedRevision !== null) return;
      if (JSON.stringify(report) === JSON.stringify(this.#stored)) return;
      try {
        await this.#send(report);
        this.#stored = report;
        this.#retries.succeeded();
        this.parts.attempted(true);
      } catch (error) {
        if (hasCode(error, 'OUTCOME_UNKNOWN')) this.#stored = undefined;
        if (this.#isStopped) return;
        this.parts.attempted(false);
        await this.#retries.failed(error);
      }
    }
  }

  #send(report: ReaderReport | null): Promise<unknown> {
    const { requests, lease, reader } = this.parts;
    // A request that was given up must not overtake this one.
    const options = { session: lease.id, afterAllEarlier: this.#stored === undefined };
    return report === null
      ? requests.call({ op: 'configReportEnd', lease: lease.id, reader }, options)
      : requests.call({ op: 'configReport', lease: lease.id, reader, ...report }, options);
  }
}

/** The reader has started, and rejects nothing. */
const isAccepting = ({ revision, rejectedRevision }: ReaderReport): boolean =>
  revision > 0 && rejectedRevision === undefined;
