import type { RaftState } from '../raft-state.js';

/*
 * Not in the paper, where the election timeout is far above every delay. A large message fills a narrow link, which
 * then drops packets, and TCP delivers nothing for longer than the timeout. An election would only send the message
 * again.
 *
 * So the timeout grows with the time for which one message has been crossing, and is back to normal when it has
 * arrived. Late heartbeats alone do not count: a process that stutters before it hangs must be replaced as soon as any.
 */

/** The first loss comes as soon as the link's queue is full, and TCP then waits several times as long as that took. */
const EXTRA_PER_TRANSFER_MS = 8;
/** With the timeout itself, this is by default as long as a connection may be silent. */
const MAX_EXTRA_TIMEOUTS = 4;

/**
 * How much longer than usual a peer may be silent.
 * @param transferringSinceMs the first progress of a message that is still incomplete; Infinity if there is none
 */
export function extraPatienceMs({ config }: RaftState, heardAtMs: number, transferringSinceMs: number): number {
  if (transferringSinceMs >= heardAtMs) return 0;
  const extraMs = EXTRA_PER_TRANSFER_MS * (heardAtMs - transferringSinceMs);
  return Math.min(extraMs, MAX_EXTRA_TIMEOUTS * config.electionTimeoutMs);
}
