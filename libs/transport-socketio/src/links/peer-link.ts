import { TLSSocket } from 'node:tls';
import type { NodeId } from '@latchkey/raft';
import type { PeerMessage, PeerTransportHandlers } from '@latchkey/replica';
import { isBulkMessage } from '../codec/bulk-message-codec.js';
import type { BulkDialEvents } from './bulk-link.js';
import { BulkLink } from './bulk-link.js';
import { DialAttempt } from '../handshake/dial-attempt.js';
import { peerOrigin } from '../handshake/peer-address.js';
import { watchPulse } from './link-pulse.js';
import type { PeerChannel } from './peer-channel.js';
import { channelLimits } from './peer-channel.js';
import type { PeerWire } from './peer-connection.js';
import { PeerConnection } from './peer-connection.js';
import { PeerDialler } from '../handshake/peer-dialler.js';
import type { HandshakeIdentity } from '../handshake/peer-handshake.js';
import type { PeerTls } from '../socket/peer-tls.js';
import type { PeerTransportLimits } from '../peer-transport-limits.js';
import { noPeerCounters } from '../peer-transport-observer.js';

/**
 * A receiver sees nothing of a TLS record until all of it has arrived. On a full link, one of the usual 16 KiB takes
 * longer than an election timeout.
 */
const TLS_RECORD_BYTES = 4 * 1024;

export type PeerLinkOptions = {
  readonly peer: NodeId;
  readonly identity: HandshakeIdentity;
  readonly tls: PeerTls | null;
  /** Where this node's own configuration says that the peer is. Asked at each attempt. */
  readonly configuredAddress: () => string | undefined;
  readonly limits: PeerTransportLimits;
  readonly handlers: PeerTransportHandlers;
  readonly warn: (key: string, message: string, details: Readonly<Record<string, unknown>>) => void;
};

/**
 * Everything between this node and one peer, for as long as that is a peer: the main connection, its bulk connection, and
 * the dialler, which runs whenever there is no main connection.
 */
export class PeerLink {
  readonly counters = noPeerCounters();
  readonly bulkCounters = noPeerCounters();
  readonly #options: PeerLinkOptions;
  #givenAddress: string | null;
  #connection: PeerConnection | null = null;
  #bulk: BulkLink | null = null;
  #dialler: PeerDialler | null = null;
  /** Whether the peer dialled the latest main connection. */
  #isAccepted = false;
  #connectedAtMs = -Infinity;

  constructor(options: PeerLinkOptions, givenAddress: string | null) {
    this.#options = options;
    this.#givenAddress = givenAddress;
  }

  get peer(): NodeId {
    return this.#options.peer;
  }

  get isConnected(): boolean {
    return this.#connection !== null;
  }

  start(): void {
    const { peer, identity, tls, limits, warn } = this.#options;
    const onConnected = (wire: PeerWire) => this.#attachMain(wire, 'dialled');
    this.#dialler = new PeerDialler({ peer, origins: () => this.#origins(), identity, tls, limits, onConnected, warn });
    this.#dialler.start();
  }

  /**
   * Null: only the configured one.
   * @returns whether the peer is to be dialled anew, by `close` and `start`: it is elsewhere, and has not connected by itself
   */
  setAddress(address: string | null): boolean {
    if (address === this.#givenAddress) return false;
    const [likeliest] = this.#origins();
    this.#givenAddress = address;
    if (this.isConnected && this.#isAccepted) return false;
    return this.#dialler !== null && likeliest !== this.#origins()[0];
  }

  send(message: PeerMessage): void {
    if (isBulkMessage(message)) {
      if (this.#bulk !== null) this.#bulk.send(message);
      else this.bulkCounters.droppedNotConnected += 1;
      return;
    }
    if (this.#connection !== null) this.#connection.send(message);
    else this.counters.droppedNotConnected += 1;
  }

  flush(): void {
    this.#connection?.flush();
  }

  disconnectIfOlderThan(version: number): void {
    if (this.#connection !== null && this.#connection.version < version) this.#connection.destroy();
  }

  /**
   * Decides on a proven dial from the peer before either side reports it as up, so that crossing dials cause no down
   * and up. A dial that is admitted replaces the present connection, which the peer has evidently lost.
   */
  admitsMain(openedAtMs: number): boolean {
    // The peer abandoned this dial when the newer connection came up, but its hello was already in flight.
    if (openedAtMs < this.#connectedAtMs) return false;
    // If both hellos are in flight, that of the greater id wins.
    return this.peer > this.#options.identity.nodeId || this.#dialler?.usePrecedence() !== true;
  }

  /** A connection that the peer has dialled and that is proven; null when it comes too late and must go. */
  attach(channel: PeerChannel, wire: PeerWire): PeerConnection | null {
    if (this.#dialler === null || wire.version < this.#options.identity.minVersion()) return null;
    if (channel === 'main') return this.#attachMain(wire, 'accepted');
    return this.#bulk?.attach(wire) ?? null;
  }

  /** Ends it for good or until the next `start`; what has been sent on the main connection may still leave. */
  async close(): Promise<void> {
    this.#dialler?.stop();
    this.#dialler = null;
    await this.#connection?.close();
  }

  /**
   * The given address is of the day when the peer was added, the configured one of the day when this node was started: the peer may
   * have moved since either. Who answers has to prove that it is the peer.
   */
  #origins(): readonly string[] {
    const given = this.#givenAddress;
    const configured = this.#options.configuredAddress();
    const origins = [
      given === null ? null : peerOrigin(given, 'given'),
      configured === undefined ? null : peerOrigin(configured, 'configured'),
    ];
    return [...new Set(origins)].filter((origin) => origin !== null);
  }

  #attachMain(wire: PeerWire, how: 'dialled' | 'accepted'): PeerConnection {
    const { peer, limits, handlers, warn } = this.#options;
    this.#connection?.destroy();
    this.#isAccepted = how === 'accepted';
    this.#connectedAtMs = performance.now();
    if (this.#isAccepted) this.#dialler?.stop();
    const connection = new PeerConnection({
      peer,
      channel: 'main',
      wire,
      limits: channelLimits('main', limits),
      counters: this.counters,
      onMessage: (from, message) => handlers.onMessage(from, message),
      onClosed: (closed) => this.#detachMain(closed),
      warn: (message, details) => warn(`connection ${peer}`, message, details),
    });
    this.#connection = connection;
    if (wire.tcp instanceof TLSSocket && !wire.tcp.destroyed) wire.tcp.setMaxSendFragment(TLS_RECORD_BYTES);
    watchPulse(wire, limits, (direction) => handlers.onTransfer?.(peer, direction));
    this.#bulk = this.#createBulkLink(wire);
    handlers.onPeerUp(peer);
    return connection;
  }

  #detachMain(connection: PeerConnection): void {
    if (this.#connection !== connection) return;
    this.#connection = null;
    this.#bulk?.destroy();
    this.#bulk = null;
    // The dialler notices the end of its own connection.
    if (this.#isAccepted) this.#dialler?.resume(performance.now() - this.#connectedAtMs);
    this.#options.handlers.onPeerDown(this.peer);
  }

  #createBulkLink(mainWire: PeerWire): BulkLink {
    const { peer, limits, handlers, warn } = this.#options;
    const bulk = new BulkLink({
      peer,
      limits,
      counters: this.bulkCounters,
      // The direction of the main connection is the only one that is known to work.
      dial: this.#isAccepted ? null : (events) => this.#dialBulk(events),
      onTransfer: () => handlers.onTransfer?.(peer, 'bulk'),
      askPeer: () => mainWire.emitBulkWanted(),
      onMessage: (from, message) => handlers.onMessage(from, message),
      warn,
    });
    if (!this.#isAccepted) mainWire.onBulkWanted(() => bulk.open());
    return bulk;
  }

  #dialBulk(events: BulkDialEvents): DialAttempt | null {
    const origin = this.#dialler?.origin ?? null;
    if (origin === null) return null;
    const { peer, identity, tls, limits, warn } = this.#options;
    return new DialAttempt({ peer, channel: 'bulk', origin, identity, tls, limits, warn, ...events });
  }
}
