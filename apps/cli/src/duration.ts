import { parseDuration } from '@latchkey/text';
import { usageError } from './cli-error.js';

/** Longest duration that a timer or a lease takes (2^31 - 1 ms, about 24.8 days). */
export const MAX_DURATION_MS = 2_147_483_647;

const BARE_NUMBER = /^\d+(?:\.\d+)?$/;

/**
 * `500ms`, `10s`, `1.5m` → whole milliseconds. A bare number is refused, because it could mean seconds or milliseconds.
 * @throws CliError (usage) naming what was written
 */
export function parseDurationMs(text: string, maxMs: number = MAX_DURATION_MS): number {
  if (BARE_NUMBER.test(text)) throw usageError(`duration "${text}" has no unit: write ${text}s or ${text}ms`);
  const durationMs = Math.round(parseDuration(text));
  if (Number.isNaN(durationMs)) throw usageError(`"${text}" is not a duration: write for example 500ms, 10s or 5m`);
  if (durationMs > maxMs)
    throw usageError(`duration "${text}" is too long: the longest is ${Math.floor(maxMs / parseDuration('1d'))}d`);
  return durationMs;
}
