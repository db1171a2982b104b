import { parseDuration } from '@latchkey/text';

const MIN_INTERVAL_MS = 1_000;
const MAX_INTERVAL_MS = 366 * 86_400_000;

export const isInterval = (expression: unknown): expression is string =>
  typeof expression === 'string' && /^\s*@every/i.test(expression);

/**
 * The schedule of an expression such as `@every 1h30m`, or null for any other kind. Its fire times are the multiples of
 * the interval since 1970, so that replicas agree on them whenever they start.
 * @throws Error if the interval is invalid
 */
export function parseInterval(expression: unknown): ((afterMs: number) => number) | null {
  if (!isInterval(expression)) return null;
  const text = expression.trim().slice('@every'.length);
  const parts = text.split(/(?<=[a-z])(?![a-z])/);
  const ms = Math.round(parts.reduce((sum, part) => sum + parseDuration(part.trimStart()), 0));
  if (Number.isNaN(ms))
    throw new Error("an interval needs numbers with the units ms, s, m, h or d, as in '@every 90s' or '@every 1h30m'");
  if (ms < MIN_INTERVAL_MS || ms > MAX_INTERVAL_MS) throw new Error('an interval must be from 1s to 366d');
  return (afterMs) => (Number.isFinite(afterMs) ? (Math.floor(afterMs / ms) + 1) * ms : Infinity);
}
