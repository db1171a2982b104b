import type { DenseSet } from './dense-set.js';

/** `end` stops for good. The others are Nest's `clientJobsAtShutdown`, under which a hook can still request a run. */
export type StopMode = 'keep' | 'stop' | 'wait' | 'end';

/** What a shutdown needs to know of a piece of work. */
export type WorkFacts = {
  readonly name: string;
  /** It is a function of the application, so a shutdown that cuts it off names it. */
  readonly isFunction?: boolean;
  /** What it runs under. `close()` waits for such work. */
  readonly hold?: object | undefined;
  /** Present if the work goes on until it is stopped. */
  readonly stop?: (mode: StopMode) => Promise<void>;
  /** It ends by itself once a shutdown begins, so Nest waits for it without `waitForClientWork`. */
  readonly endsAtShutdown?: boolean;
  /** The `RunningWork` that tracks it. */
  readonly tracker?: object;
};

/** One entry of `StartedWork`. */
export class Work {
  /** Its position in the register. */
  index = -1;
  /** Its `maxHoldMs` is over, so `close()` does not wait for it. */
  isOverdue = false;
  #ended: Promise<void> | undefined;
  #onEnded: (() => void) | undefined;

  constructor(
    private readonly register: DenseSet<Work>,
    readonly serial: number,
    readonly facts: WorkFacts,
  ) {
    register.add(this);
  }

  get isRunning(): boolean {
    return this.register.has(this);
  }

  async ended(): Promise<void> {
    if (this.isRunning) await (this.#ended ??= new Promise((resolve) => (this.#onEnded = resolve)));
  }

  end(): void {
    this.register.delete(this);
    this.#onEnded?.();
  }
}
