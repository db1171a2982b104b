import type { Clock, Timer } from '@latchkey/replica';

/**
 * How long a write holds back later ones if no check of its session ends meanwhile. It exceeds an ordinary validation,
 * including the start of a child process, and one wait for the readers.
 */
const MAX_HOLD_MS = 2_000;

/** `lastTurn` resolves when the session's last write no longer holds back later ones, and `lastRepeat` when its last repeat does not. */
type Queue = { lastTurn?: Promise<unknown>; lastRepeat?: Promise<unknown>; checkCount: number };

type TurnOptions = {
  /** The validation, and so the limit on the hold, begins only then. */
  readonly caughtUp?: Promise<unknown>;
  /** The write has had a turn before. It goes before those that still wait for their first, which may depend on it. */
  readonly isRepeat?: boolean;
};

/** Keeps a session's writes in order while one of them is being validated. A slow validation lets the later ones pass. */
export class SessionOrder {
  private readonly queues = new Map<string, Queue>();

  constructor(private readonly clock: Pick<Clock, 'setTimer'>) {}

  isHeld(session: string): boolean {
    return this.queues.size > 0 && this.queues.has(session);
  }

  /** The check of one of the session's writes has ended. Those of a burst take turns, so the others keep their holds. */
  checked(session: string): void {
    const queue = this.queues.get(session);
    if (queue !== undefined) queue.checkCount += 1;
  }

  /** Calls `propose` once `ready` has resolved and the session's earlier writes no longer hold it back. */
  async inTurn<Ready, Result>(
    session: string,
    ready: Ready | Promise<Ready>,
    propose: (ready: Ready) => Promise<Result>,
    { caughtUp, isRepeat }: TurnOptions = {},
  ): Promise<Result> {
    const queue = this.queues.getOrInsert(session, { checkCount: 0 });
    const earlier = isRepeat === true ? queue.lastRepeat : queue.lastTurn;
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    let timer: Timer | undefined;
    const turn = Promise.all([queue.lastTurn, released]).then(() => {
      if (queue.lastTurn === turn) this.queues.delete(session);
    });
    queue.lastTurn = turn;
    if (isRepeat === true) queue.lastRepeat = Promise.all([earlier, released]).then(() => undefined);
    const startTimer = (): void => {
      const { checkCount } = queue;
      timer = this.clock.setTimer(MAX_HOLD_MS, () => (queue.checkCount === checkCount ? release() : startTimer()));
    };
    try {
      const limitHold = async (): Promise<void> => {
        if (caughtUp !== undefined) await caughtUp;
        startTimer();
      };
      const [value] = await Promise.all([ready, earlier, limitHold()]);
      if (isRepeat !== true) for (let last; last !== queue.lastRepeat;) await (last = queue.lastRepeat);
      // Not awaited: the next write may be proposed before this one is applied.
      return propose(value);
    } catch (failure) {
      // Its repeat must not pass them.
      await earlier;
      throw failure;
    } finally {
      timer?.cancel();
      release();
    }
  }
}
