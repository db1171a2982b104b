/** A message that is quicker than this is never reported, so a fast link pays nothing. */
const REPORT_INTERVAL_MS = 50;
/** A full link can deliver nothing for a while. A message that is stuck for longer no longer counts. */
const MAX_STALL_MS = 1_000;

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
  private timer: NodeJS.Timeout | null = null;
  private startedAtMs: number | null = null;
  private continuedAtMs = 0;

  /** More bytes have arrived, and their message is not complete. */
  continues(): void {
    this.continuedAtMs = performance.now();
    const startedAtMs = (this.startedAtMs ??= this.continuedAtMs);
    this.timer ??= setInterval(() => this.report(startedAtMs), REPORT_INTERVAL_MS).unref();
  }

  ends(): void {
    this.startedAtMs = null;
    this.stopReports();
  }

  private report(startedAtMs: number): void {
    const nowMs = performance.now();
    if (nowMs > this.continuedAtMs + MAX_STALL_MS) return this.stopReports();
    for (const listener of listeners) listener(nowMs - startedAtMs);
  }

  private stopReports(): void {
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
  }
}
