import type { Clock, Timer } from '@latchkey/replica';
import type { Command, StateReader } from '@latchkey/state-machine';

/** With fewer readers, a report waits for nothing. */
export const MIN_READERS_TO_HOLD = 32;
/** About the time that a change needs to reach one more reader. */
const HOLD_MS_PER_READER = 0.2;
export const MAX_HOLD_MS = 100;
/** So many are proposed in one turn. */
export const MAX_HELD_REPORTS = 1_024;

/**
 * Holds back the reports with which a fleet responds to a change of a setting. Storing the first ones would delay the
 * events that the other instances still wait for, and take many small commits.
 */
export class HeldReports {
  #held: (() => void)[] = [];
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Pick<Clock, 'setTimer'>,
    private readonly reader: Pick<StateReader, 'readers'>,
  ) {}

  /** Calls `propose` now or a little later, and always in the order of the calls. */
  pass<Result>(commands: readonly Command[], propose: () => Promise<Result>): Promise<Result> {
    const { size } = this.reader.readers;
    if (size < MIN_READERS_TO_HOLD || this.#held.length === MAX_HELD_REPORTS || !commands.every(this.#isUpdate)) {
      if (this.#timer !== null) this.#release();
      return propose();
    }
    this.#timer ??= this.clock.setTimer(Math.min(MAX_HOLD_MS, size * HOLD_MS_PER_READER), this.#release);
    return new Promise((resolve) => void this.#held.push(() => resolve(propose())));
  }

  /** A starting instance waits for its first report. */
  readonly #isUpdate = (command: Command): boolean =>
    command.type === 'readerReport' &&
    command.report !== null &&
    this.reader.readers.get(command.leaseId, command.readerId) !== undefined;

  readonly #release = (): void => {
    const held = this.#held;
    this.#held = [];
    this.#timer?.cancel();
    this.#timer = null;
    for (const propose of held) propose();
  };
}
