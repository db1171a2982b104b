import type { RequestFrame, ResponseFrame, WatchFrame } from '@latchkey/contracts';
import type { Clock, Timer } from '../ports/clock.js';
import type { ConnectionEnd, ConnectionListener, Connector } from '../ports/connector.js';
import type { EndpointFilter } from './cluster-identity.js';
import { EndpointDialler } from './endpoint-dialler.js';
import { EndpointSurvey, type SurveyListener } from './endpoint-survey.js';
import { LeaderSeeker } from './leader-seeker.js';
import type { NodeConnection } from './node-connection.js';
import type { Credentials } from '../ports/credentials.js';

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
  /** The longest pause between two rounds of attempts to connect. */
  readonly maxBackoffMs?: number;
  /** Makes the connection check that all endpoints serve one cluster. */
  readonly survey?: SurveyListener;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly listener: FailoverListener;
  /** While it is true, a move to the leader is put off for a moment. */
  readonly awaitsAnswers?: () => boolean;
};

/** Takes over a connection that was replaced, and must close it. */
type Retire = (left: NodeConnection) => void;

/**
 * Keeps one connection to any of the endpoints, and moves to the next when it ends. `preferLeader` also moves it to the leader. It
 * leaves a node that stays without a leader, because that node is partitioned or removed, and its watches would deliver nothing.
 */
export class FailoverConnection {
  readonly survey: EndpointSurvey | undefined;
  #current: NodeConnection | null = null;
  readonly #dialler: EndpointDialler;
  /** Set while the dialler runs beside the current connection. */
  #replacement: { readonly reason: string; readonly retire: Retire } | null = null;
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
    this.#dialler = new EndpointDialler({
      ...parts,
      connector: this.#connector,
      opened: (connection) => this.#opened(connection),
      failed: (endpoint, end) => {
        if (this.#current === null) parts.listener.connectFailed(endpoint, end);
      },
    });
    this.#credentials = parts.credentials;
    this.survey = parts.survey && new EndpointSurvey({ ...parts, ...parts.survey, connector: this.#connector });
    this.#leader = new LeaderSeeker({
      ...parts,
      connector: this.#connector,
      connectMs: () => this.#current?.connectMs ?? 0,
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

  /** What the attempts to connect are waiting for, by endpoint. */
  get attempts(): ReadonlyMap<string, string> {
    return this.#dialler.progress;
  }

  start(): void {
    this.#dialler.start();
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

  /** Like `preferLeader`. See `LeaderSeeker.expectMove`. */
  expectMove(ended: () => void): number {
    return this.#leader.expectMove(ended);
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

  /**
   * Like `failOver`, but keeps using the current connection until another has opened. If the network is slow, the
   * node's response arrives sooner than that, and the caller can `stay`.
   */
  seekOther(reason: string, retire: Retire = (left) => left.close()): void {
    if (this.#current === null) return;
    this.#replacement = { reason, retire };
    this.#dialler.startAfter(this.#current.endpoint);
  }

  get seeksOther(): boolean {
    return this.#replacement !== null;
  }

  /** Cancels `seekOther`. */
  stay(): void {
    if (this.#replacement === null) return;
    this.#replacement = null;
    this.#dialler.stop();
  }

  /** Reconnects at once, because a connection keeps the credentials that opened it. */
  setCredentials(credentials: Credentials): void {
    if (this.#closed) return;
    this.#credentials = credentials;
    this.#dialler.resetBackoff();
    this.#dialler.stop();
    if (this.#current === null) this.#dialler.start();
    else this.#current.end({ message: 'the credentials changed', error: null });
  }

  close(): void {
    this.#closed = true;
    this.survey?.stop();
    this.#dialler.stop();
    this.#leaderless?.cancel();
    this.#leader.stop();
    this.#current?.close();
    this.#current = null;
  }

  #opened(connection: NodeConnection): void {
    const left = this.#current;
    if (left !== null && this.#replacement !== null) {
      const { reason, retire } = this.#replacement;
      retire(left);
      this.#forgetCurrent();
      this.parts.listener.disconnected(left.endpoint, reason);
      // The listener may have closed the client, or changed its credentials.
      if (this.#closed || this.#dialler.isRunning) return connection.close();
    }
    this.#current = connection;
    connection.handTo(this.#listenerFor(connection.endpoint));
    this.parts.listener.connected(connection.endpoint);
  }

  #listenerFor(endpoint: string): ConnectionListener {
    const { listener } = this.parts;
    return {
      opened: () => undefined,
      announced: (announcement) => {
        listener.history?.(announcement[2] ?? null);
        listener.leaderKnown?.(announcement[1] !== null);
        this.#heardOfLeader(announcement[1]);
        this.#leader.heard(endpoint, announcement);
        if (this.#current !== null) this.survey?.heard(this.#current);
      },
      responses: (frame) => {
        this.#dialler.resetBackoff();
        listener.responses(frame);
        this.#leader.answered();
      },
      watch: (frame) => {
        this.#dialler.resetBackoff();
        listener.watch(frame);
      },
      closed: (end) => this.#ended(end),
    };
  }

  #ended(end: ConnectionEnd): void {
    const ended = this.#current;
    if (this.#closed || ended === null) return;
    this.#forgetCurrent();
    this.#dialler.startAfter(ended.endpoint);
    this.parts.listener.disconnected(ended.endpoint, end.message);
  }

  #forgetCurrent(): void {
    this.#current = null;
    this.#replacement = null;
    this.#heardNothing();
    this.#leader.lost();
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

  /** Switches to an open connection. Pending requests are resent on it, as after any disconnect. */
  #moveTo(connection: NodeConnection, reason: string): void {
    const { endpoint } = connection;
    const left = this.#current;
    left?.close();
    connection.handTo(this.#listenerFor(endpoint));
    this.#current = connection;
    this.#heardNothing();
    this.stay();
    if (left !== null) this.parts.listener.disconnected(left.endpoint, reason);
    this.parts.listener.history?.(connection.historyId);
    this.parts.listener.leaderKnown?.(true);
    this.parts.listener.connected(endpoint);
  }
}
