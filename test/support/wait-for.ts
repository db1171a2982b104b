import { setTimeout as pause } from 'node:timers/promises';

const FIRST_INTERVAL_MS = 10;
const MAX_INTERVAL_MS = 50;

/**
 * Polls until `probe` gives something other than null or undefined. An error of `probe` counts as no result yet.
 * @param what as a function, called only on failure
 * @param assertPossible throws when waiting has become pointless
 * @throws Error when time runs out, with the last error as its cause
 */
export async function waitFor<Value>(
  what: string | (() => string),
  probe: () => Promise<Value | null | undefined> | Value | null | undefined,
  timeoutMs = 60_000,
  assertPossible?: () => void,
): Promise<Value> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let intervalMs = FIRST_INTERVAL_MS; ; intervalMs = Math.min(intervalMs + 2, MAX_INTERVAL_MS)) {
    assertPossible?.();
    let cause: unknown;
    try {
      const value = await probe();
      if (value !== null && value !== undefined) return value;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadlineMs)
      throw new Error(`gave up waiting for ${typeof what === 'string' ? what : what()} after ${timeoutMs} ms`, {
        cause,
      });
    await pause(intervalMs);
  }
}
