import type { Sleeps } from '../../waiting/sleeps.js';
import type { ReaderStanding, Revisions } from './reader-standing.js';

/** How long a report waits for async listeners. One that fails later corrects it. */
const LISTENER_WAIT_MS = 1_000;

type OutcomeParts = {
  readonly sleeps: Sleeps;
  readonly history: { readonly epoch: number };
  readonly standing: ReaderStanding;
  /** The revisions may have changed. */
  readonly updated: () => void;
};
/** `before` is the reader's standing before the change, and `reason` why a listener has failed. */
type Change = { readonly before: Revisions; readonly historyEpoch: number; reason?: string };

/** Keeps a reader from counting as current while a `change` listener has yet to take its value, or has failed to. */
export class ListenerOutcomes {
  readonly #awaited = new Set<Change>();
  #last: Change | undefined;

  constructor(private readonly parts: OutcomeParts) {}

  /**
   * @param calls of the listeners for one change. Each resolves with a reason if it has failed.
   * @param earlier calls, before whose end some of these cannot begin
   */
  async follow(calls: readonly Promise<string | null>[], earlier: readonly Promise<unknown>[]): Promise<void> {
    const { sleeps, history, updated } = this.parts;
    const change: Change = (this.#last = { before: this.#withFailure(), historyEpoch: history.epoch });
    if (calls.length === 0) return;
    const end = (): void => {
      this.#awaited.delete(change);
      updated();
    };
    const ends = calls.map(async (call) => {
      const reason = await call;
      if (reason === null) return;
      change.reason ??= reason;
      end();
    });
    this.#awaited.add(change);
    if (earlier.length > 0) await Promise.all(earlier);
    await sleeps.outlasts(Promise.all(ends), LISTENER_WAIT_MS);
    end();
  }

  revisions(): Revisions {
    const [oldest] = this.#awaited;
    return oldest === undefined ? this.#withFailure() : this.#before(oldest);
  }

  #withFailure(): Revisions {
    const own = this.parts.standing.revisions(this.parts.history.epoch);
    if (this.#last?.reason === undefined || own.reason !== undefined || own.revision === 0) return own;
    const revision = Math.min(this.#before(this.#last).revision, own.revision - 1);
    return { revision, rejectedRevision: own.revision, reason: this.#last.reason };
  }

  #before({ before, historyEpoch }: Change): Revisions {
    return historyEpoch === this.parts.history.epoch ? before : { revision: 0 };
  }
}
