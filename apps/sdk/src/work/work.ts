import type { DenseSet } from '../dense-set.js';
import type { HeldEntry } from '../locks/held-entry.js';

/** `end` stops for good. The others are Nest's `clientJobsAtShutdown`, under which a hook can still request a run. */
export type StopMode = 'keep' | 'stop' | 'wait' | 'end';

export type WorkFacts = Readonly<
  /** The function of a lock's `run`, which for a job is the SDK's own. */
  | { kind: 'run'; name: string; entry: HeldEntry }
  /** Any other function of the application, with the lock that `close()` would free. */
  | { kind: 'function'; name: string; entry?: HeldEntry | undefined }
  /** A job or a group. With `stopsEarly`, Nest stops it before the shutdown hooks even under `keep`. */
  | { kind: 'service'; name: string; stopsEarly?: boolean; stop: (mode: StopMode) => Promise<void> }
  /** A call of `election.run()`, whether or not it leads. */
  | { kind: 'campaign'; name: string }
  /** A task or a decorated call of a Nest application. */
  | { kind: 'decorated'; name: string; application: object }
>;

/** One entry of `StartedWork`. */
export class Work {
  /** Its position in the register. */
  index = -1;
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
