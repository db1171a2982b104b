/** How long a request waits for a process that serves. A connection has one waiting request, so the connection limit bounds their number. */
export const MAX_HOLD_MS = 10_000;
/** Requests that a client has sent on one connection without waiting for the responses. */
export const MAX_PIPELINED_REQUESTS = 4_096;
/** How long a standby that was ready stays so without an active process. */
export const READY_GRACE_MS = 5_000;
/** How long a stopping process waits for the responses to what it has forwarded. */
export const MAX_DRAIN_MS = 1_000;
/** For each of the connection, the handshake and the greeting. A look-up has the resolver's limits. */
export const TUNNEL_TIMEOUT_MS = 3_000;
/** Shorter than the active process's keep-alive timeout, so that it never closes a tunnel just as a request is sent. */
export const MAX_TUNNEL_IDLE_MS = 60_000;
export const LINK_BEAT_MS = 1_000;
/** A link is down after this many beats without a report. */
export const MAX_MISSED_BEATS = 5;
export const MAX_ADDRESSES = 8;
