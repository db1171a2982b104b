import { LockNotHeldError } from '../errors/latchkey-error.js';
import type { Rule } from '../options/option-checks.js';
import type { Clock } from '../ports/clock.js';
import { inBackground } from '../waiting/background.js';
import type { Sleeps } from '../waiting/sleeps.js';

/** The longest delay of a timer in Node. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

export const PROGRESS_TIMEOUT: Rule = {
  wanted: `a number of milliseconds from 1 to ${MAX_TIMEOUT_MS}, or Infinity for no limit`,
  fits: (value) =>
    value === undefined || value === Infinity || (typeof value === 'number' && value >= 1 && value <= MAX_TIMEOUT_MS),
};

type Watch = {
  readonly label: string;
  readonly limitMs: number | undefined;
  /** Ends the watch. */
  readonly signal: AbortSignal;
  /** @param isAtOnce whether the work has hung soon after its start, so that the next attempt probably will too */
  readonly timedOut: (error: Error, isAtOnce: boolean) => void;
};

/** Returns `progress`. A call only notes the time, so it may be made for each item. */
export function watchProgress(
  clock: Clock,
  sleeps: Sleeps,
  { label, limitMs = Infinity, signal, timedOut }: Watch,
): () => void {
  if (limitMs === Infinity) return () => undefined;
  const startMs = clock.nowMs();
  let lastMs = startMs;
  void inBackground(async () => {
    for (let leftMs = limitMs; leftMs > 0; leftMs = lastMs + limitMs - clock.nowMs())
      if (!(await sleeps.sleep(leftMs, signal)) || signal.aborted) return;
    const message = `${label} has not called progress() for its progressTimeoutMs of ${limitMs}`;
    timedOut(new LockNotHeldError(message, { details: { reason: 'progressTimeoutMs' } }), lastMs - startMs < limitMs);
  });
  return () => void (lastMs = clock.nowMs());
}
