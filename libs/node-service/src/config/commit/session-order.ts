import type { Clock, Timer } from '@latchkey/replica';

/**
 * The longest that a write holds back later ones. It exceeds an ordinary validation, including the start of a child
 * process, and the wait for the readers.
 */
const MAX_HOLD_MS = 2_000;

/** Keeps a session's writes in order while one of them is being validated. A slow validation lets the later ones pass. */
export class SessionOrder {
  /** For each session, a promise that resolves when its last write no longer holds back later ones. */
  private readonly lastTurns = new Map<string, Promise<unknown>>();

  constructor(private readonly clock: Pick<Clock, 'setTimer'>) {}

  isHeld(session: string): boolean {
    return this.lastTurns.size > 0 && this.lastTurns.has(session);
  }

  /**
   * Calls `propose` once `ready` has resolved and the session's earlier writes no longer hold it back.
   * @param caughtUp the validation, and so the limit on the hold, begins only then
   */
  async inTurn<Ready, Result>(
    session: string,
    ready: Ready | Promise<Ready>,
    propose: (ready: Ready) => Promise<Result>,
    caughtUp?: Promise<unknown>,
  ): Promise<Result> {
    const earlier = this.lastTurns.get(session);
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    let timer: Timer | undefined;
    const turn = Promise.all([earlier, released]).then(() => {
      if (this.lastTurns.get(session) === turn) this.lastTurns.delete(session);
    });
    this.lastTurns.set(session, turn);
    try {
      const limitHold = async (): Promise<void> => {
        if (caughtUp !== undefined) await caughtUp;
        timer = this.clock.setTimer(MAX_HOLD_MS, release);
      };
      const [value] = await Promise.all([ready, earlier, limitHold()]);
      // Not awaited: the next write may be proposed before this one is applied.
      return propose(value);
    } finally {
      timer?.cancel();
      release();
    }
  }
}
