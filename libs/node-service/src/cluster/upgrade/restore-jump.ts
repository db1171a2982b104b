import type { Clock } from '@latchkey/replica';
import {
  clockRevision,
  MAX_CLOCK_DIFFERENCE_MS,
  MAX_CLOCK_REVISION,
  RESTORE_REVISION_STEP,
  revision,
  type Revision,
  type StateReader,
} from '@latchkey/state-machine';
import type { PartLogger } from '../../ports/loggers.js';
import type { Standbys } from '../../ports/standbys.js';

const MAY_REPEAT = 'cannot raise the tokens by the clock, so they could repeat if they have jumped since the backup';

export type RestoreJumpParts = {
  readonly reader: Pick<StateReader, 'revision' | 'compactRevision' | 'historyId'>;
  /** A process with standbys has raised the revision before its node starts. */
  readonly standbys?: Standbys | undefined;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/**
 * Raises the revision of a restored cluster to the clock. Its nodes are restored at different times and must have the same
 * state, so the first leader does that through the log, and no node serves before. See decision 14.
 */
export class RestoreJump {
  constructor(private readonly parts: RestoreJumpParts) {}

  /** The state is as a restore has left it. The entry with the jump also sets the history id. */
  get isDue(): boolean {
    const { reader, standbys } = this.parts;
    if (reader.revision !== reader.compactRevision || reader.revision < RESTORE_REVISION_STEP) return false;
    return reader.historyId === null && standbys === undefined;
  }

  /** Chooses the new revision. The cluster must serve even if the clock is of no use. */
  target(): Revision {
    const { reader, clock, logger } = this.parts;
    const nowMs = clock.wallTimeMs();
    // The restore may have used the clock of another machine.
    const byClock = clockRevision(reader.revision < clockRevision(nowMs) ? nowMs : nowMs + MAX_CLOCK_DIFFERENCE_MS);
    if (reader.revision < byClock && byClock <= MAX_CLOCK_REVISION) return revision(byClock);
    logger.warn(MAY_REPEAT, {
      problem: `the revision is ${reader.revision}, and the clock gives ${clockRevision(nowMs)}`,
    });
    // Either clock may be the wrong one. A step beyond their difference would put these tokens above those of a later restore.
    const step = byClock > MAX_CLOCK_REVISION ? Infinity : reader.revision - clockRevision(nowMs);
    const stepped = reader.revision + Math.min(step, RESTORE_REVISION_STEP);
    return revision(Math.min(stepped, Math.max(reader.revision, MAX_CLOCK_REVISION)));
  }
}
