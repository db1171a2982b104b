import { SlowAttempts } from '@latchkey/network';
import type { NodeId } from '@latchkey/raft';
import type { DialEnd } from './dial-attempt.js';
import { DialAttempt } from './dial-attempt.js';
import type { PeerConnection, PeerWire } from '../links/peer-connection.js';
import type { HandshakeIdentity } from './peer-handshake.js';
import { crossedAnswer } from './peer-handshake.js';
import { noTlsReason, withScheme, type PeerTls } from '../socket/peer-tls.js';
import type { PeerTransportLimits } from '../peer-transport-limits.js';
import { RedialPace } from './redial-pace.js';

export type PeerDiallerOptions = {
  readonly peer: NodeId;
  /** Where the peer may be, the likeliest place first. Asked at each attempt; empty while there is no valid address. */
  readonly origins: () => readonly string[];
  readonly identity: HandshakeIdentity;
  readonly tls: PeerTls | null;
  readonly limits: PeerTransportLimits;
  readonly onConnected: (wire: PeerWire) => PeerConnection;
  readonly warn: (key: string, message: string, details: Readonly<Record<string, unknown>>) => void;
};

/** Unreachable for as many attempts, the peer is worth a warning; at start the others are just not up yet. */
const quietAttempts = 10;

/** Dials one peer on the main channel until it is connected. Each attempt resolves the peer's host name again. */
export class PeerDialler {
  readonly #options: PeerDiallerOptions;
  readonly #pace: RedialPace;
  readonly #connecting = new SlowAttempts<DialAttempt>((attempt) => attempt.abandon());
  /** The attempt whose end, or slowness, starts the next one. */
  #attempt: DialAttempt | null = null;
  readonly #withUsedPrecedence = new WeakSet<DialAttempt>();
  #origin: string | null = null;
  /** Attempts that have not found the peer: each goes to the next place. */
  #missCount = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(options: PeerDiallerOptions) {
    this.#options = options;
    this.#pace = new RedialPace(options.limits);
  }

  /** While a dialled connection is up, where the peer is. */
  get origin(): string | null {
    return this.#origin;
  }

  start(): void {
    const { peer, limits, tls } = this.#options;
    const origins = this.#options.origins();
    const origin = origins[this.#missCount % origins.length] ?? null;
    if (origin === null) {
      this.#warn('address', `no valid address for peer ${peer}`, {});
      this.#redialAfter(limits.redialDelayRefusedMs);
      return;
    }
    this.#attempt = this.#dial(withScheme(origin, tls === null ? 'http' : 'https'));
  }

  #dial(origin: string): DialAttempt {
    const attempt: DialAttempt = new DialAttempt({
      ...this.#options,
      channel: 'main',
      origin,
      onConnected: (wire) => {
        this.#connecting.delete(attempt);
        this.#stopConnecting();
        this.#attempt = attempt;
        this.#origin = origin;
        return this.#options.onConnected(wire);
      },
      onSlow: () => this.#onEnd(attempt, origin, { kind: 'unreachable', reason: attempt.describeWait() }),
      onEnd: (end) => {
        this.#connecting.delete(attempt);
        this.#onEnd(attempt, origin, end);
      },
    });
    this.#connecting.add(origin, attempt);
    return attempt;
  }

  #stopConnecting(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#connecting.abandonAll();
  }

  /** Dials no more and gives up the attempts in flight; an established connection is left to its owner. */
  stop(): void {
    this.#stopConnecting();
    this.#attempt?.abandon();
  }

  /** Dials again after `stop`, because the connection that the peer had dialled is lost. */
  resume(livedMs: number): void {
    this.#redialAfter(this.#pace.delayMsAfter({ kind: 'lost', livedMs }));
  }

  /**
   * Returns true if the peer may be accepting this node's dial right now. Only once per attempt: a peer that dials
   * again has not received the hello, which then hangs at a stale address.
   */
  usePrecedence(): boolean {
    const attempt = this.#connecting.all.find((each) => each.awaitsWelcome && !this.#withUsedPrecedence.has(each));
    if (attempt !== undefined) this.#withUsedPrecedence.add(attempt);
    return attempt !== undefined;
  }

  #onEnd(attempt: DialAttempt, origin: string, end: DialEnd): void {
    // The successor of a slow attempt is already scheduled.
    const isLatest = attempt === this.#attempt;
    if (isLatest) this.#attempt = null;
    if (end.kind === 'refused' && end.reason === crossedAnswer) {
      // Not a fault: the peer is there, and dials this node.
      if (isLatest) this.#redialAfter(this.#options.limits.redialDelayMinMs);
      return;
    }
    // Never after a certificate error, which would otherwise stay hidden until TLS is required.
    if (this.#options.tls?.allowPlaintext === true && end.kind === 'unreachable' && end.reason === noTlsReason) {
      const plain = this.#dial(withScheme(origin, 'http'));
      if (isLatest) this.#attempt = plain;
      return;
    }
    if (isLatest && end.kind !== 'lost') this.#missCount += 1;
    if (isLatest) this.#redialAfter(this.#pace.delayMsAfter(end));
    const { peer } = this.#options;
    switch (end.kind) {
      case 'refused':
        this.#warn('refused', `peer ${peer} at ${origin} refused this node: ${end.reason}`, { origin });
        return;
      case 'impostor':
        this.#warn('impostor', `peer ${peer} at ${origin} could not prove that it holds the cluster's secret`, {
          origin,
        });
        return;
      case 'unreachable':
        if (this.#pace.failureCount < quietAttempts) return;
        this.#warn('unreachable', `peer ${peer} cannot be reached at ${origin}: ${end.reason}`, { origin });
        return;
      case 'lost':
        return;
    }
  }

  #redialAfter(delayMs: number): void {
    this.#timer = setTimeout(() => this.start(), delayMs);
  }

  #warn(key: string, message: string, details: Readonly<Record<string, unknown>>): void {
    this.#options.warn(`${key} ${this.#options.peer}`, message, { peer: this.#options.peer, ...details });
  }
}
