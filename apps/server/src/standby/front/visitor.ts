import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { verifiedSubject } from '../../admission/request-credentials.js';
import { unsentOf } from '../../connections/limits/stalled-response.js';
import { MAX_SILENCE_MS } from '../../connections/limits/unread-answers.js';
import { MAX_HOLD_MS, MAX_TUNNEL_IDLE_MS } from './limits.js';
import type { Target } from './target.js';

/** The pause after a tunnel could not be opened although the link is up. */
const REDIAL_MS = 100;

/** Where a request goes at this moment. */
export type Route =
  | { readonly kind: 'local'; readonly server: Server }
  | { readonly kind: 'target'; readonly target: Target }
  | { readonly kind: 'ownStatus' }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'refuse'; readonly reason: string };

export type Destination =
  | Extract<Route, { kind: 'local' | 'ownStatus' | 'refuse' }>
  | { readonly kind: 'tunnel'; readonly tunnel: Socket };

/**
 * A connection that this process accepted while it did not serve. It has a tunnel of its own, so the active process counts and limits
 * it like a direct one, and sees when the client leaves.
 */
export class Visitor {
  /** Requests that have arrived and have no complete response yet. */
  openRequests = 0;
  /** The first node of this process that got one of its requests. */
  servedBy: Server | null = null;
  /** A request is on its way to the active process, or there. It goes on if the client ends its side. */
  isForwarding = false;
  private tunnel: Socket | null = null;
  /** Null while the tunnel is in use. */
  private idleSinceMs: number | null = null;
  private wake: (() => void) | null = null;
  private output = { state: '', sinceMs: 0 };

  constructor(
    readonly socket: Socket,
    private readonly hostNames: readonly string[],
  ) {
    socket.once('close', () => {
      this.tunnel?.destroy();
      this.wake?.();
    });
  }

  /** Waits until the request can go somewhere, or has waited too long. Nothing of it has been sent until then. */
  async destination(routeNow: () => Route): Promise<Destination> {
    const endMs = performance.now() + MAX_HOLD_MS;
    while (this.socket.writable) {
      const route = routeNow();
      this.isForwarding = route.kind === 'target';
      // The client may have given up and sent the request elsewhere, so it must not be executed after a wait.
      if (this.socket.readableEnded && !this.isForwarding) break;
      if (route.kind === 'local' || route.kind === 'ownStatus' || route.kind === 'refuse') return route;
      if (route.kind === 'target' && this.tunnel?.writable === true && !this.tunnel.readableEnded) {
        this.idleSinceMs = null;
        return { kind: 'tunnel', tunnel: this.tunnel };
      }
      const leftMs = endMs - performance.now();
      if (leftMs <= 0)
        return {
          kind: 'refuse',
          reason: route.kind === 'wait' ? route.reason : 'the active process accepts no connection',
        };
      if (route.kind === 'wait') await this.pause(leftMs);
      else if (await this.connect(route.target)) continue;
      else if (this.socket.readableEnded) break;
      else if (routeNow().kind === 'target') await this.pause(REDIAL_MS);
    }
    this.socket.destroySoon();
    this.tunnel?.destroy();
    return { kind: 'refuse', reason: 'the client has disconnected' };
  }

  /** Keeps the tunnel for the next request. */
  release(): void {
    this.isForwarding = false;
    this.idleSinceMs = performance.now();
  }

  /** Call it when routes have changed. An idle tunnel would hold up a process that stops. */
  reconsider(): void {
    if (this.idleSinceMs !== null) this.tunnel?.destroy();
    this.wake?.();
  }

  /** Call it regularly. A client that reads nothing also keeps this process from seeing that its tunnel has been closed. */
  sweep(nowMs: number): void {
    if (this.tunnel === null) return;
    if (nowMs - (this.idleSinceMs ?? nowMs) >= MAX_TUNNEL_IDLE_MS) this.tunnel.destroy();
    if (this.socket.writableLength === 0) return;
    const state = `${this.socket.bytesWritten} ${unsentOf(this.socket)}`;
    if (state !== this.output.state) this.output = { state, sinceMs: nowMs };
    else if (nowMs - this.output.sinceMs >= MAX_SILENCE_MS) this.socket.destroy();
  }

  private async connect(target: Target): Promise<boolean> {
    const { socket, hostNames } = this;
    const isEncrypted = socket instanceof TLSSocket;
    const hasCertificate = isEncrypted && socket.authorized && socket.getPeerCertificate().raw !== undefined;
    this.tunnel?.destroy();
    this.tunnel = await target.openTunnel({
      isEncrypted,
      hasCertificate,
      certificateSubject: verifiedSubject(socket),
      hostNames,
    });
    this.idleSinceMs = performance.now();
    return this.tunnel !== null;
  }

  private pause(maxMs: number): Promise<void> {
    this.isForwarding = false;
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.wake?.(), maxMs);
      this.wake = (): void => {
        clearTimeout(timer);
        this.wake = null;
        resolve();
      };
    });
  }
}
