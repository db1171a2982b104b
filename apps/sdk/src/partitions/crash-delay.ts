import type { LockHold } from '@latchkey/contracts';
import { hashOf } from './name-hash.js';

const SUSPECT_AFTER_CRASHES = 3;
/** A handler that has run for this long is not blamed for its owner's crash. */
const SHORT_RUN_MS = 30_000;
const FIRST_DELAY_MS = 5_000;
const MAX_BASE_DELAY_MS = 150_000;

/**
 * How long a new owner waits before it starts a partition that may have killed its previous owners.
 *
 * A crash ends all holds of a process, so innocent partitions come under suspicion too. The delay therefore differs
 * between holds, and follows from the history alone: a partition is cleared if an owner died before it was started.
 * @param holds newest first, beginning with the new owner's
 * @param ttlMs how long a hold can outlast its owner
 */
export function crashDelayMs(holds: readonly LockHold[], ttlMs: number): number {
  let crashes = 0;
  for (const { acquiredAtMs, endedAtMs, endReason, fencingToken } of holds.toReversed()) {
    const delayMs = delayAfter(crashes, fencingToken);
    if (endedAtMs === null) return delayMs;
    const ranMs = endedAtMs - acquiredAtMs - delayMs;
    // A hand-over during the delay says nothing about the partition.
    if (endReason === 'released' && ranMs < 0) continue;
    // A live owner renews at least twice per TTL, so its hold outlasts it by at least half of the TTL.
    const hadStarted = delayMs === 0 || ranMs >= ttlMs / 2;
    crashes = endReason === 'expired' && hadStarted && ranMs < SHORT_RUN_MS + ttlMs ? crashes + 1 : 0;
  }
  return 0;
}

function delayAfter(crashes: number, fencingToken: number): number {
  if (crashes < SUSPECT_AFTER_CRASHES) return 0;
  const baseMs = Math.min(MAX_BASE_DELAY_MS, FIRST_DELAY_MS * 2 ** (crashes - SUSPECT_AFTER_CRASHES));
  return baseMs + (hashOf(String(fencingToken)) % baseMs);
}
