import { CompactedError, hasCode } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';

const RETRY_MS = 250;

/**
 * Notices that the endpoints now serve another history: the cluster was recreated, restored or rolled back. Revisions of the old history
 * mean nothing there, so no watch may resume from one.
 */
export class HistoryGuard {
  /** Counts the changes of history that this client has seen. */
  epoch = 0;
  /** Whether the last change kept the id, as when all disks of a cluster are rolled back. */
  isRolledBack = false;
  #historyId: string | null = null;
  #lastAnnounced: string | null = null;
  #highestRevision = 0;
  #isChecking = false;

  constructor(
    private readonly requests: RequestPort,
    private readonly clock: Clock,
    private readonly changed: (reason: string) => void,
  ) {}

  /**
   * Call when a node announces its history. Null proves nothing: the node is catching up, or its cluster has not
   * finished upgrading.
   */
  announced(historyId: string | null): void {
    this.#lastAnnounced = historyId;
    if (historyId === null) return;
    const previous = this.#historyId;
    this.#historyId = historyId;
    if (previous !== null && previous !== historyId) this.#change(`its id was ${previous} and is now ${historyId}`);
  }

  /** The id of the present history, if a node has announced one. */
  get id(): string | null {
    return this.#historyId;
  }

  saw(revision: number): void {
    if (revision > this.#highestRevision) this.#highestRevision = revision;
  }

  /**
   * A node opened a watch at `revision`. If that is below one seen before, either the node lags or the history is shorter. This covers
   * clusters without an id, and those whose disks were all rolled back.
   * @param key one that the watch covers, and that this client may therefore read
   */
  watchCreated(revision: number, key: string): void {
    if (revision < this.#highestRevision && !this.#isChecking) void this.#checkRevision(key);
  }

  async #checkRevision(key: string): Promise<void> {
    const { epoch } = this;
    const seen = this.#highestRevision;
    this.#isChecking = true;
    try {
      // Within one history, a linearizable read is never behind what was seen before it began.
      const { revision } = await this.requests.call({ op: 'range', range: { key }, keysOnly: true });
      if (revision < seen && epoch === this.epoch)
        this.#change(`its revision fell from ${seen} to ${revision}`, this.#lastAnnounced !== null);
    } catch (error) {
      if (hasCode(error, 'UNAVAILABLE', 'OVERLOADED', 'INTERNAL')) {
        this.clock.setTimer(RETRY_MS, () => void this.#checkRevision(key));
        return;
      }
    }
    this.#isChecking = false;
  }

  #change(reason: string, isRolledBack: boolean = false): void {
    this.epoch += 1;
    this.isRolledBack = isRolledBack;
    // A new cluster that announces its id late must not count twice.
    this.#historyId = this.#lastAnnounced;
    this.#highestRevision = 0;
    this.changed(reason);
  }
}

/**
 * The error for a changed history. Its code is COMPACTED, as after a restore: the revisions are gone, and callers
 * recover in the same way.
 */
export function historyChangedError(): CompactedError {
  return new CompactedError(
    'the cluster was recreated or restored and has a different history; read the current state and watch from there',
    { details: { reason: 'historyChanged' } },
  );
}
