import type { WireQueueEntry } from '@latchkey/contracts';
import { formatDuration } from '@latchkey/text';

/** What follows the state of a timed lock, such as ` (timed, 25s left of 30s)`. Empty for other locks. */
export function timedText({ ttlMs, holdId, remainingMs }: WireQueueEntry): string {
  if (ttlMs === undefined) return '';
  // It waits, has not confirmed its grant yet, or has ended.
  if (holdId === undefined) return ` (timed, asked for ${formatDuration(ttlMs)})`;
  const left = remainingMs === undefined ? '' : `${formatDuration(remainingMs)} left of `;
  return ` (timed, ${left}${formatDuration(ttlMs)})`;
}
