import type { PendingRequest } from './pending-request.js';

/** A request crosses the link to the leader, and its entry comes back, at 1 Mbit/s. */
const MS_PER_BYTE = 2 / 125;
/** This part of a request's time-out is kept for passing over nodes that cannot serve. */
const FAILOVER_MS = 10_000;

/**
 * How much longer than usual a follower may fail to serve, because it is forwarding a large request of this client.
 * Leaving it would only send the request again, and stall the next follower.
 */
export function forwardingMs(pending: { all(): readonly PendingRequest[] }, requestTimeoutMs: number): number {
  const spareMs = (requestTimeoutMs - FAILOVER_MS) / 2;
  if (spareMs <= 0) return 0;
  const largest = pending.all().reduce((most, { sent, bytes }) => (sent ? Math.max(most, bytes) : most), 0);
  return Math.floor(Math.min(largest * MS_PER_BYTE, spareMs));
}
