import type { ClientRequest } from '@latchkey/contracts';
import type { Clock, Timer } from '../ports/clock.js';
import type { PendingRequest } from './pending-request.js';

/** A request crosses the link to the leader, and its entry comes back, at 1 Mbit/s. */
const MS_PER_BYTE = 2 / 125;
/** This part of a request's time-out is kept for passing over nodes that cannot serve. */
const FAILOVER_MS = 10_000;
const RECHECK_MS = 100;
/** Their deadlines do not show what a delay costs: a hold can expire, a signal can abort, and others wait for the lock. */
export const LOCK_OPERATIONS: ReadonlySet<ClientRequest['op']> = new Set([
  'acquire',
  'cancel',
  'release',
  'holdRelease',
  'forceRelease',
  'leaseRetime',
  'leaseRevoke',
]);

type Pending = { all(): readonly PendingRequest[] };

/** Returns 0 if the node should be left now, and otherwise how long to wait before asking again. */
export type Stay = () => number;

/** Lasts `usualMs` and the forwarding time. The latter ends once any request, even a later one, is urgent. */
export function startStay(clock: Clock, pending: Pending, requestTimeoutMs: number, usualMs: number): Stay {
  let checkAtMs = clock.nowMs() + usualMs;
  const endMs = checkAtMs + forwardingMs(pending, requestTimeoutMs);
  return () => {
    const nowMs = clock.nowMs();
    if (nowMs < checkAtMs) return checkAtMs - nowMs;
    if (nowMs >= endMs || pending.all().some((each) => isUrgent(each, nowMs))) return 0;
    checkAtMs = Math.min(endMs, nowMs + RECHECK_MS);
    return checkAtMs - nowMs;
  };
}

/** Whether the request has no time to spare. */
export function isUrgent({ deadlineMs, request }: PendingRequest, nowMs: number): boolean {
  return deadlineMs - nowMs < FAILOVER_MS || LOCK_OPERATIONS.has(request.op);
}

export function afterStay(clock: Clock, usualMs: number, stay: Stay | undefined, leave: () => void): Timer {
  const check = (): void => {
    const waitMs = stay?.() ?? 0;
    if (waitMs === 0) leave();
    else timer = clock.setTimer(Math.ceil(waitMs), check);
  };
  let timer = clock.setTimer(usualMs, check);
  return { cancel: () => timer.cancel() };
}

/**
 * How much longer than usual a follower may fail to serve, because it is forwarding a large request of this client.
 * Leaving it would only send the request again, and stall the next follower.
 */
function forwardingMs(pending: Pending, requestTimeoutMs: number): number {
  const spareMs = (requestTimeoutMs - FAILOVER_MS) / 2;
  if (spareMs <= 0) return 0;
  const largest = pending.all().reduce((most, { sent, bytes }) => (sent ? Math.max(most, bytes) : most), 0);
  return Math.floor(Math.min(largest * MS_PER_BYTE, spareMs));
}
