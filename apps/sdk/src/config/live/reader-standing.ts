import type { ReaderReport } from '../readers/reader.js';
import { isLater, type Position } from './config-feed.js';

export type Revisions = Pick<ReaderReport, 'revision' | 'rejectedRevision' | 'reason'>;

/** Whether a reader has accepted the stored settings. */
export type Standing = {
  /** The position of the last stored settings that the reader has seen. `content` is their fingerprint. */
  readonly judged: Position;
  readonly content: string;
  /** Why the reader does not use those settings, or null if it does. */
  readonly reason: string | null;
  /** The position of the last settings that the reader has accepted. Null if none are in effect. */
  readonly accepted: Position | null;
};

/** Gives the revisions of a report. They follow the writes to the reader's keys and not every read, so that an idle reader has nothing to tell. */
export class ReaderStanding {
  #lastWrite: Position;

  constructor(private standing: Standing) {
    this.#lastWrite = standing.judged;
  }

  get isCurrent(): boolean {
    return this.standing.reason === null;
  }

  /** Whether the reader has yet to judge settings of this position. */
  isBefore(position: Position): boolean {
    return isLater(position, this.standing.judged);
  }

  /** One of the reader's keys may have been written at this position. */
  written(position: Position): void {
    if (isLater(position, this.#lastWrite)) this.#lastWrite = position;
  }

  update(standing: Standing): void {
    if (standing.content !== this.standing.content) this.written(standing.judged);
    this.standing = standing;
  }

  /** A revision of another history, or of a last-known-good file, counts as 0. */
  revisions(historyEpoch: number): Revisions {
    const { judged, accepted, reason } = this.standing;
    const limit = this.#lastWrite.historyEpoch === historyEpoch ? this.#lastWrite.revision : Infinity;
    const revisionOf = (position: Position | null): number =>
      position?.historyEpoch === historyEpoch ? Math.min(position.revision, limit) : 0;
    const [revision, rejectedRevision] = [revisionOf(accepted), revisionOf(judged)];
    return reason === null || rejectedRevision === 0 ? { revision } : { revision, rejectedRevision, reason };
  }
}
