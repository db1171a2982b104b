/** A message that is quicker than this is never reported, so a fast link pays nothing. */
const REPORT_INTERVAL_MS = 50;

type InflowListener = (arrivingForMs: number) => void;

/** Of the whole process, because all its sockets share the host's link. */
const listeners = new Set<InflowListener>();

/**
 * Calls `listener` while a large message arrives slowly on any socket. Such a message may fill the link, which then
 * drops the packets of other connections.
 * @returns a function that removes the listener
 */
export function onSlowInflow(listener: InflowListener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Follows the messages of one socket, for `onSlowInflow`. */
export class Inflow {
  private startedAtMs: number | null = null;
  private reportedForMs = 0;

  /** More bytes have arrived, and their message is not complete. */
  continues(): void {
    const nowMs = performance.now();
    const forMs = nowMs - (this.startedAtMs ??= nowMs);
    if (forMs < this.reportedForMs + REPORT_INTERVAL_MS) return;
    this.reportedForMs = forMs;
    for (const listener of listeners) listener(forMs);
  }

  ends(): void {
    this.startedAtMs = null;
    this.reportedForMs = 0;
  }
}
