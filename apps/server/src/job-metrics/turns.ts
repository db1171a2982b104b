import { eventLoopScheduler, oneStep, type Steps } from '@latchkey/scheduler';

const STEP_MS = 2;
/** A call crosses several turns, and waits for a step in each. */
const SHORT_STEP_MS = 0.5;

/** One step in a turn of the event loop. The scheduler's own shares would add up to a longer stall. */
export const inLaterTurn = <Result>(work: (hasTime: () => boolean) => Result, stepMs = STEP_MS): Promise<Result> =>
  eventLoopScheduler.later(
    oneStep(() => {
      const endMs = performance.now() + stepMs;
      return work(() => performance.now() < endMs);
    }),
  );

/** Runs the steps in as many later turns as they need. */
export async function inTurns<Result>(steps: Steps<Result>): Promise<Result> {
  for (;;) {
    const step = await inLaterTurn((hasTime) => {
      for (;;) {
        const next = steps.next();
        if (next.done === true || !hasTime()) return next;
      }
    }, SHORT_STEP_MS);
    if (step.done === true) return step.value;
  }
}

/** Resolves once timers and sockets have been served. A single step could still run at the end of the current turn. */
export async function afterWholeTurn(): Promise<void> {
  await inLaterTurn(() => undefined);
  await inLaterTurn(() => undefined);
}
