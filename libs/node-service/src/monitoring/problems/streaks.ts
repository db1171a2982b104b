import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import { REMEMBERED_MS } from './finding.js';

/** Calls that have failed in a row, from `sinceMs` to `atMs`. */
export type Streak = { readonly count: number; readonly sinceMs: number; readonly atMs: number };

/** It is over when two calls at its own pace have not failed. */
function isOngoing({ count, sinceMs, atMs }: Streak, nowMs: number): boolean {
  const pauseMs = count > 1 ? (2 * (atMs - sinceMs)) / (count - 1) : Infinity;
  return nowMs - atMs < Math.min(Math.max(pauseMs, PROBLEM_AFTER_MS), REMEMBERED_MS);
}

export const extended = (streak: Streak | undefined, atMs: number): Streak =>
  streak !== undefined && isOngoing(streak, atMs)
    ? { count: streak.count + 1, sinceMs: streak.sinceMs, atMs }
    : { count: 1, sinceMs: atMs, atMs };

/** Whether it has lasted a minute, and goes on. */
export const isLasting = (streak: Streak, minCount: number, nowMs: number): boolean =>
  streak.count >= minCount && streak.atMs - streak.sinceMs >= PROBLEM_AFTER_MS && isOngoing(streak, nowMs);
