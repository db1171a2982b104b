import type { Clock, Timer } from '../ports/clock.js';

/** How often the connection is checked, which is the resolution of the timeouts below. */
export const CHECK_INTERVAL_MS = 250;
/** A node with pending requests is probed after this much silence. */
export const PROBE_AFTER_SILENCE_MS = 500;
/**
 * A node is probed after this much silence while only watches are open. It is longer, because silence is normal then.
 */
export const PROBE_IDLE_WATCH_MS = 5_000;
/** Another node is tried if the connection stays silent for this long after a probe. */
export const PROBE_TIMEOUT_MS = 1_000;
/** If no other node takes over, the connection is closed this long after the probe: over a quarter of the default TTL. */
export const PROBE_DEAD_MS = 3_000;
/**
 * Both limits double with each connection in a row that opens and then falls silent. A dead node opens none, so the
 * cause is a slow link. They return to normal when nothing is pending, or no probe has been late for `CALM_MS`.
 */
const MAX_DOUBLINGS = 4;
const CALM_MS = 5_000;
/** A message is slow if this many checks have seen progress without a response. */
const SLOW_TRANSFER_CHECKS = 4;

export type ProbedTraffic = 'none' | 'watches' | 'requests';

export type LivenessProbeParts = {
  readonly clock: Clock;
  /** What the client is waiting for on this connection. */
  readonly traffic: () => ProbedTraffic;
  /** Total bytes received. They show that the node is alive while a large response is still arriving. */
  readonly receivedBytes: () => number;
  /** Sends the probe: a request that the node can handle without the leader. */
  readonly ask: () => void;
  /**
   * Starts looking for another leader, which takes a connection. Called with the probe if requests are pending, and
   * otherwise only if the probe is unanswered at the next check.
   */
  readonly suspect?: () => void;
  /** Called at every check, whether or not data has arrived. */
  readonly checked: () => void;
  /** Called with true when the probe's response is late, and with false if data arrives after all. */
  readonly late: (isLate: boolean) => void;
  readonly dead: () => void;
};

/**
 * Detects a connection that is open but dead (a stopped process, a black hole), long before Socket.IO's own 45 s (FAILURE-MODES 51).
 * Silence is normal while waiting for a lock, so the node is always probed first.
 */
export class LivenessProbe {
  #timer: Timer | null = null;
  /** Time since the last data or probe. Counted in checks, not by the clock, so that a blocked event loop is not taken for silence. */
  #silentMs = 0;
  #isAsked = false;
  #isLate = false;
  #doublings = 0;
  #calmMs = 0;
  /**
   * Whether the node owes a response. It stays set when the request times out, or a client with a short time-out would
   * never leave a dead connection.
   */
  #isResponseOwed = false;
  #receivedBytes = 0;
  #transferChecks = 0;
  #busyChecks = 0;

  constructor(private readonly parts: LivenessProbeParts) {}

  /** Whether a message has been crossing the link for a while, in either direction, and still makes progress. */
  get isTransferring(): boolean {
    return this.#transferChecks >= SLOW_TRANSFER_CHECKS && !this.#isLate;
  }

  /** As `isTransferring`, and for as long afterwards as it takes to notice that the next message is slow too. */
  get isLinkBusy(): boolean {
    return this.isTransferring || this.#busyChecks > 0;
  }

  start(): void {
    this.stop();
    if (this.#isLate) this.#doublings = Math.min(MAX_DOUBLINGS, this.#doublings + 1);
    this.heard();
    this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Call for each whole message. */
  heard(): void {
    this.#transferChecks = 0;
    this.#alive();
  }

  #alive(): void {
    this.#silentMs = 0;
    this.#isAsked = false;
    this.#isResponseOwed = false;
    if (!this.#isLate) return;
    this.#isLate = false;
    this.parts.late(false);
  }

  #arm(): void {
    this.#timer = this.parts.clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#arm();
      this.parts.checked();
      this.#check();
    });
  }

  #check(): void {
    const receivedBytes = this.parts.receivedBytes();
    if (receivedBytes !== this.#receivedBytes) {
      this.#transferChecks += 1;
      this.#alive();
    }
    this.#receivedBytes = receivedBytes;
    this.#busyChecks = this.isTransferring ? 2 * SLOW_TRANSFER_CHECKS : Math.max(0, this.#busyChecks - 1);
    this.#silentMs += CHECK_INTERVAL_MS;
    if (this.#isAsked) return this.#awaitResponse();
    const traffic = this.#isResponseOwed ? 'requests' : this.parts.traffic();
    // A request that is new to this check may have only just left, however long the silence before it has lasted.
    if (traffic === 'requests' && !this.#isResponseOwed)
      this.#silentMs = Math.min(this.#silentMs, PROBE_AFTER_SILENCE_MS);
    this.#isResponseOwed = traffic === 'requests';
    this.#calmMs += CHECK_INTERVAL_MS;
    if (traffic !== 'requests' || this.#calmMs >= CALM_MS) this.#doublings = 0;
    // Pings alone reach a client that only watches.
    if (traffic !== 'requests') this.#transferChecks = 0;
    if (traffic === 'none') {
      this.heard();
      return;
    }
    const patienceMs = traffic === 'requests' ? PROBE_AFTER_SILENCE_MS : PROBE_IDLE_WATCH_MS;
    // Waits one more check, because only part of the first interval was silent.
    if (this.#silentMs <= patienceMs) return;
    this.#silentMs = 0;
    this.#isAsked = true;
    this.parts.ask();
    if (traffic === 'requests') this.parts.suspect?.();
  }

  #awaitResponse(): void {
    if (!this.#isResponseOwed && this.#silentMs === CHECK_INTERVAL_MS) this.parts.suspect?.();
    if (this.#silentMs >= PROBE_TIMEOUT_MS) this.#calmMs = 0;
    const factor = 2 ** this.#doublings;
    if (this.#silentMs >= PROBE_DEAD_MS * factor) {
      this.stop();
      this.parts.dead();
    } else if (this.#silentMs >= PROBE_TIMEOUT_MS * factor && !this.#isLate) {
      this.#isLate = true;
      this.parts.late(true);
    }
  }
}
