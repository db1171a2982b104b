/** What a handler gets for one partition. */
export type PartitionContext<Checkpoint = unknown> = {
  readonly name: string;
  /** Aborts when the handler must stop: the partition moves, its lock is lost, or the member leaves. */
  readonly signal: AbortSignal;
  /** Grows with every new owner of this partition, and with each call after three failures in a row; see `guardFence`. */
  readonly fencingToken: number;
  /** What was last saved, by any owner, before this call of the handler. Undefined if nothing was. */
  readonly checkpoint: Checkpoint | undefined;
  /**
   * Stores any JSON of up to 64 KiB for the next call of the handler. In a hand-over, it works until the handler returns.
   * @throws LockNotHeldError, SessionLostError if the partition is lost; UnavailableError, OutcomeUnknownError in an outage
   */
  readonly save: (checkpoint: Checkpoint) => Promise<void>;
  /**
   * Checks the lock locally, without a request. After a pause of the process, it knows of a loss before `signal` does.
   * @throws LockNotHeldError, SessionLostError; ClientClosedError after `close()`
   */
  readonly assertHeld: () => void;
  /** Call it whenever the work has advanced, or has found nothing to do; see `progressTimeoutMs`. */
  readonly progress: () => void;
};

/** Works on one partition until its signal aborts. One that returns earlier keeps the partition; one that throws is called again, and after three failures on another member. */
export type PartitionHandler<Checkpoint = unknown> = (partition: PartitionContext<Checkpoint>) => unknown;
