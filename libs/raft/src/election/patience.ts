import type { RaftState } from '../raft-state.js';

/*
 * Not in the paper, where the election timeout is far above every delay. A full link drops packets, and TCP then
 * delivers nothing for longer than the timeout. An election would send the same data over the same links again.
 *
 * Such a link first makes heartbeats late, so each late one lengthens the timeout for a while. A silence never
 * extends itself: on a punctual link, a dead peer is given up after the usual time.
 */

/** A silence is late beyond this part of the election timeout: by default, one and a half heartbeat intervals. */
const PUNCTUAL_TIMEOUTS = 3 / 8;
/** TCP doubles its wait with each loss in a row, so the next silence can be much longer than the last. */
const EXTRA_PER_LATE_MS = 8;
/** With the timeout itself, this is as long as a leader waits for its disk. */
const MAX_EXTRA_TIMEOUTS = 4;
/** The extra time shrinks by a millisecond in this many. */
const FADING_MS = 8;

/**
 * A peer that should be heard at every heartbeat has been silent since `heardAtMs`. One call adds at most one election timeout,
 * because it may only have been a pause of the peer's process. A pause of this process adds nothing.
 */
export function noteSilence(state: RaftState, heardAtMs: number): void {
  const { nowMs, config } = state;
  const lateMs = nowMs - heardAtMs - PUNCTUAL_TIMEOUTS * config.electionTimeoutMs;
  if (lateMs <= 0 || heardAtMs < state.resumedAtMs) return;
  const extraMs = Math.min(
    EXTRA_PER_LATE_MS * lateMs,
    extraPatienceMs(state, nowMs) + config.electionTimeoutMs,
    MAX_EXTRA_TIMEOUTS * config.electionTimeoutMs,
  );
  state.patientUntilMs = Math.max(state.patientUntilMs, nowMs + FADING_MS * extraMs);
}

/** How much longer than usual a silence may last that began at this time. */
export function extraPatienceMs({ patientUntilMs, config }: RaftState, heardAtMs: number): number {
  if (patientUntilMs <= heardAtMs) return 0;
  return Math.min((patientUntilMs - heardAtMs) / FADING_MS, MAX_EXTRA_TIMEOUTS * config.electionTimeoutMs);
}

/** When a peer that was last heard at this time counts as lost. */
export function silenceDeadlineMs(state: RaftState, heardAtMs: number): number {
  return heardAtMs + state.config.electionTimeoutMs + extraPatienceMs(state, heardAtMs);
}
