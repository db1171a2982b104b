import type { RequestFrame, ResponseFrame, WatchFrame } from '@latchkey/contracts';
import type { Clock, Timer } from '../ports/clock.js';
import type { ConnectionEnd, ConnectionListener, Connector } from '../ports/connector.js';
import { backoffDelayMs } from './backoff.js';
import type { EndpointFilter } from './cluster-identity.js';
import { LeaderSeeker } from './leader-seeker.js';
import { NodeConnection } from './node-connection.js';
import { setPatientTimer } from './patient-timer.js';
import type { Credentials } from '../credentials/credentials.js';

/** The backoff between rounds in which no endpoint could be reached. */
export const RECONNECT_BACKOFF = { baseMs: 50, maxMs: 1_000 };

/**
 * After a disconnect, how long an endpoint may be silent before the next is tried as well. The old address of a node
 * that has moved stays silent instead of refusing the connection.
 */
const HEAD_START_MS = 250;

/** How long to stay with a node that has no leader; longer than an election. Jitter adds up to as much again. */
export const LEADERLESS_MS = 3_000;

/** A node that cannot keep up with its leader also announces none. */
export const LEADERLESS = 'the node has no leader, or cannot keep up with it';

export interface FailoverListener {
  connected(endpoint: string): void;
  disconnected(endpoint: string, reason: string): void;
  /** One endpoint could not be reached; the next is tried without further notice. */
  connectFailed(endpoint: string, end: ConnectionEnd): void;
  /** The history that the node serves, before any of its responses; null if it does not say. */
  history?(historyId: string | null): void;
  /** Whether the connected node has a leader. */
  leaderKnown?(isKnown: boolean): void;
  responses(frame: ResponseFrame): void;
  watch(frame: WatchFrame): void;
}

export type FailoverParts = {
  readonly endpoints: readonly string[];
  readonly connector: Connector;
  readonly credentials?: Credentials | undefined;
  readonly clock: Clock;
  readonly identity?: EndpointFilter;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly listener: FailoverListener;
  /** While it is true, a move to the leader is put off for a moment. */
  readonly awaitsAnswers?: () => boolean;
};

/**
 * Keeps one connection to any of the endpoints. It starts at a random one, moves to the next when the connection ends, and backs off
 * after a whole round has failed. `preferLeader` also moves it to the leader. It leaves a node that stays without a leader, because that
 * node is partitioned or removed, and its watches would deliver nothing.
 */
export class FailoverConnection {
  #index: number;
  /** Failed attempts since a node last sent a response. */
  #failedAttempts = 0;
  #current: NodeConnection | null = null;
  /** Earlier attempts that have used up their head start, but may still open first. */
  readonly #slow = new Set<NodeConnection>();
  /** Other endpoints not yet tried since the disconnect. Only that round overlaps, so that busy nodes get few extra handshakes. */
  #untried = 0;
  /** Starts the next attempt. */
  #timer: Timer | null = null;
  /** Runs while the current node knows no leader. */
  #leaderless: Timer | null = null;
  #isLeaderless = false;
  #closed = false;
  readonly #leader: LeaderSeeker;
  #credentials: Credentials | undefined;
  readonly #connector: Connector = {
    open: (endpoint, listener) => this.parts.connector.open(endpoint, listener, this.#credentials),
  };

  constructor(private readonly parts: FailoverParts) {
    this.#index = Math.floor(parts.random() * parts.endpoints.length) % parts.endpoints.length;
    this.#credentials = parts.credentials;
    this.#leader = new LeaderSeeker({
      ...parts,
      connector: this.#connector,
      found: (connection, reason) => this.#moveTo(connection, reason),
    });
  }

  get connectedEndpoint(): string | null {
    return this.#current?.isOpen === true ? this.#current.endpoint : null;
  }

  /** Whether the current node does not lead, and another endpoint could take its place. */
  get isWithFollower(): boolean {
    return this.parts.endpoints.length > 1 && !this.#leader.isWithLeader;
  }

  /** Whether the current node has announced that it knows no leader. */
  get isLeaderless(): boolean {
    return this.#isLeaderless;
  }

  /** The id of the history that the current node has announced. */
  get historyId(): string | null {
    return this.#current?.historyId ?? null;
  }

  /** The number of bytes received from the current node. */
  get receivedBytes(): number {
    return this.#current?.receivedBytes ?? 0;
  }

  start(): void {
    this.#open();
  }

  /** Returns false, and drops the frame, if there is no connection. */
  send(frame: RequestFrame): boolean {
    if (this.#current?.isOpen !== true) return false;
    this.#current.send(frame);
    return true;
  }

  /** From now on, moves from a follower to the leader whenever the leader is reachable. */
  preferLeader(): void {
    this.#leader.prefer();
  }

  /** Call when the node is silent while requests are pending. If it is the leader, the client moves once another node reports a new one. */
  suspect(): void {
    this.#leader.suspect();
  }

  /** Call when the node responds again. Cancels `suspect`. */
  trust(): void {
    this.#leader.trust();
  }

  /** Leaves the current node for the next one; without effect while there is no connection. */
  failOver(reason: string): void {
    if (this.#current?.isOpen === true) this.#current.end({ message: reason, error: null });
  }

  /** Like `failOver`, but the connection stays open and goes to `listener`. The caller must close it. */
  detach(reason: string, listener: ConnectionListener): NodeConnection | null {
    const left = this.#current;
    if (left?.isOpen !== true) return null;
    left.handTo(listener);
    this.#ended({ message: reason, error: null });
    return left;
  }

  /** Reconnects at once, because a connection keeps the credentials that opened it. */
  setCredentials(credentials: Credentials): void {
    if (this.#closed) return;
    this.#credentials = credentials;
    this.#failedAttempts = 0;
    this.#stopOtherAttempts();
    if (this.#current === null) this.#scheduleOpen();
    else this.#current.end({ message: 'the credentials changed', error: null });
  }

  close(): void {
    this.#closed = true;
    this.#stopOtherAttempts();
    this.#leaderless?.cancel();
    this.#leader.stop();
    this.#current?.close();
    this.#current = null;
  }

  #open(): void {
    const { endpoints, clock, identity } = this.parts;
    const endpoint = endpoints[this.#index] ?? '';
    const attempt = new NodeConnection(
      { endpoint, connector: this.#connector, clock, identity },
      this.#listenerFor(endpoint),
    );
    this.#current = attempt;
    this.#untried -= 1;
    if (this.#untried > 0) this.#timer = setPatientTimer(clock, HEAD_START_MS, () => this.#overtake(attempt));
    attempt.start();
  }

  #overtake(attempt: NodeConnection): void {
    const index = this.#index;
    const listener = this.#listenerFor(attempt.endpoint);
    this.#slow.add(attempt);
    attempt.handTo({
      ...listener,
      opened: () => {
        this.#slow.delete(attempt);
        this.#current?.close();
        this.#current = attempt;
        this.#index = index;
        attempt.handTo(listener);
        listener.opened();
      },
      closed: (end) => {
        this.#slow.delete(attempt);
        this.parts.listener.connectFailed(attempt.endpoint, end);
      },
    });
    this.#failedAttempts += 1;
    this.#index = (index + 1) % this.parts.endpoints.length;
    this.#open();
  }

  #stopOtherAttempts(): void {
    this.#timer?.cancel();
    for (const attempt of this.#slow) attempt.close();
    this.#slow.clear();
  }

  #listenerFor(endpoint: string): ConnectionListener {
    const { listener } = this.parts;
    return {
      opened: () => {
        this.#stopOtherAttempts();
        listener.connected(endpoint);
      },
      announced: (announcement) => {
        listener.history?.(announcement[2] ?? null);
        listener.leaderKnown?.(announcement[1] !== null);
        this.#heardOfLeader(announcement[1]);
        this.#leader.heard(endpoint, announcement);
      },
      responses: (frame) => {
        this.#failedAttempts = 0;
        listener.responses(frame);
        this.#leader.answered();
      },
      watch: (frame) => {
        this.#failedAttempts = 0;
        listener.watch(frame);
      },
      closed: (end) => this.#ended(end),
    };
  }

  #ended(end: ConnectionEnd): void {
    const ended = this.#current;
    if (this.#closed || ended === null) return;
    this.#current = null;
    this.#timer?.cancel();
    if (ended.hasOpened) this.#untried = this.parts.endpoints.length - 1;
    this.#heardNothing();
    this.#leader.lost();
    this.#index = (this.#index + 1) % this.parts.endpoints.length;
    this.#scheduleOpen();
    if (ended.hasOpened) this.parts.listener.disconnected(ended.endpoint, end.message);
    else this.parts.listener.connectFailed(ended.endpoint, end);
  }

  #heardOfLeader(leaderId: string | null): void {
    const { clock, random, endpoints } = this.parts;
    if (leaderId !== null) return this.#heardNothing();
    this.#isLeaderless = true;
    if (endpoints.length === 1) return;
    this.#leaderless ??= clock.setTimer(LEADERLESS_MS * (1 + random()), () => {
      this.#leaderless = null;
      this.failOver(LEADERLESS);
    });
  }

  #heardNothing(): void {
    this.#isLeaderless = false;
    this.#leaderless?.cancel();
    this.#leaderless = null;
  }

  #scheduleOpen(): void {
    const attempt = this.#failedAttempts;
    this.#failedAttempts += 1;
    const firstRound = Math.max(1, this.parts.endpoints.length - 1);
    const delayMs =
      attempt < firstRound ? 0 : backoffDelayMs(attempt - firstRound, RECONNECT_BACKOFF, this.parts.random);
    this.#timer = this.parts.clock.setTimer(delayMs, () => this.#open());
  }

  /** Switches to an open connection. Pending requests are resent on it, as after any disconnect. */
  #moveTo(connection: NodeConnection, reason: string): void {
    const { endpoint } = connection;
    const left = this.#current;
    left?.close();
    connection.handTo(this.#listenerFor(endpoint));
    this.#current = connection;
    this.#heardNothing();
    this.#index = this.parts.endpoints.indexOf(endpoint);
    if (left !== null) this.parts.listener.disconnected(left.endpoint, reason);
    this.parts.listener.history?.(connection.historyId);
    this.parts.listener.leaderKnown?.(true);
    this.parts.listener.connected(endpoint);
  }
}
