import { SlowAttempts } from '@latchkey/network';
import type { Timer } from '../ports/clock.js';
import type { ConnectionEnd } from '../ports/connector.js';
import { backoffDelayMs } from '../waiting/backoff.js';
import { CONNECT_TIMEOUT_MS, NodeConnection, type NodeConnectionParts } from './node-connection.js';
import { setPatientTimer } from '../waiting/patient-timer.js';

/** The backoff between rounds in which no endpoint could be reached. */
const RECONNECT_BACKOFF = { baseMs: 50, maxMs: 1_000 };

/**
 * At the start and after a disconnect, how long an endpoint may be silent before the next is tried as well. The old address of a node
 * that has moved stays silent instead of refusing the connection.
 */
const HEAD_START_MS = 250;

type DiallerParts = Omit<NodeConnectionParts, 'endpoint'> & {
  readonly endpoints: readonly string[];
  /** The first attempt goes to one of these endpoints, if there is any. */
  readonly preferred?: readonly string[];
  /** The longest pause between two rounds. Default: 1 s. */
  readonly maxBackoffMs?: number;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Receives the first connection that opens, and must give it a listener. The dialler has stopped by then. */
  readonly opened: (connection: NodeConnection) => void;
  readonly failed: (endpoint: string, end: ConnectionEnd) => void;
};

/**
 * Tries the endpoints in turn, from a random one, and backs off after a whole round has failed. A silent endpoint is
 * passed over, but its attempt continues and may still open first.
 */
export class EndpointDialler {
  #index: number;
  /** Failed attempts since a node last sent a response. */
  #failedAttempts = 0;
  /** Other endpoints not yet tried since the start or the disconnect. Only that round is quick, so that busy nodes get few extra handshakes. */
  #untried = 0;
  #latest: NodeConnection | null = null;
  readonly #slow = new SlowAttempts<NodeConnection>((attempt) => attempt.close());
  /** Starts the next attempt. */
  #timer: Timer | null = null;
  #isRunning = false;

  constructor(private readonly parts: DiallerParts) {
    const first = parts.preferred?.length ? parts.preferred : parts.endpoints;
    const chosen = first[Math.floor(parts.random() * first.length) % first.length];
    this.#index = parts.endpoints.findIndex((endpoint) => endpoint === chosen);
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** What the oldest attempt at each endpoint is waiting for. */
  get progress(): ReadonlyMap<string, string> {
    const attempts = [...this.#slow.all, ...(this.#latest === null ? [] : [this.#latest])];
    return new Map(attempts.reverse().map((attempt) => [attempt.endpoint, attempt.describeWait()]));
  }

  start(): void {
    this.#isRunning = true;
    this.#untried = this.parts.endpoints.length;
    this.#open();
  }

  /** Starts with the endpoint after this one, unless it is running. */
  startAfter(endpoint: string): void {
    if (this.#isRunning) return;
    const { endpoints } = this.parts;
    this.#isRunning = true;
    // An endpoint may be listed twice.
    if (endpoints[this.#index] !== endpoint) this.#index = endpoints.indexOf(endpoint);
    this.#untried = endpoints.length - 1;
    this.#scheduleNext();
  }

  resetBackoff(): void {
    this.#failedAttempts = 0;
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    this.#latest?.close();
    this.#latest = null;
    this.#slow.abandonAll();
  }

  #open(): void {
    const { endpoints, clock, failed } = this.parts;
    const endpoint = endpoints[this.#index] ?? '';
    const attempt: NodeConnection = new NodeConnection(
      { ...this.parts, endpoint },
      {
        opened: () => this.#opened(attempt),
        announced: () => undefined,
        responses: () => undefined,
        watch: () => undefined,
        closed: (end) => {
          this.#slow.delete(attempt);
          if (attempt === this.#latest) this.#scheduleNext();
          failed(endpoint, end);
        },
      },
    );
    this.#latest = attempt;
    this.#untried -= 1;
    if (this.#untried > 0) this.#timer = setPatientTimer(clock, HEAD_START_MS, () => this.#overtake(attempt));
    attempt.start({ afterMs: CONNECT_TIMEOUT_MS, call: () => this.#passOver(attempt) });
  }

  #opened(attempt: NodeConnection): void {
    this.#slow.delete(attempt);
    if (attempt === this.#latest) this.#latest = null;
    this.stop();
    this.parts.opened(attempt);
  }

  #overtake(attempt: NodeConnection): void {
    this.#slow.add(attempt.endpoint, attempt);
    this.#advance();
    this.#open();
  }

  #passOver(attempt: NodeConnection): void {
    const { endpoint } = attempt;
    this.#slow.add(endpoint, attempt);
    if (attempt === this.#latest) this.#scheduleNext();
    const message = this.progress.get(endpoint) ?? attempt.describeWait();
    this.parts.failed(endpoint, { message, error: null, isPending: true });
  }

  #scheduleNext(): void {
    const { endpoints, clock, random } = this.parts;
    const retry = this.#failedAttempts - Math.max(1, endpoints.length - 1);
    const backoff = { ...RECONNECT_BACKOFF, maxMs: this.parts.maxBackoffMs ?? RECONNECT_BACKOFF.maxMs };
    this.#advance();
    this.#timer = clock.setTimer(retry < 0 ? 0 : backoffDelayMs(retry, backoff, random), () => this.#open());
  }

  #advance(): void {
    this.#timer?.cancel();
    this.#latest = null;
    this.#failedAttempts += 1;
    this.#index = (this.#index + 1) % this.parts.endpoints.length;
  }
}
