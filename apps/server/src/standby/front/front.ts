// The front is what listens on the client port of a process with standbys. The words of this folder:
// - The target is the active process, to which a standby forwards. The link is the standby's standing connection to it.
// - A visitor is a client connection that arrived while this process did not serve, and the lobby is the HTTP server for those.
// - A tunnel carries one visitor's requests to the target.
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import type { Loggers, Readiness } from '@latchkey/node-service';
import type { Contact } from '@latchkey/replica';
import { forwarderOf } from '../../admission/forwarded-clients.js';
import type { NodeSettings } from '../../settings/settings.js';
import { ClientPort, keepWhileOpen } from './client-port.js';
import { canDial } from './dial.js';
import { MAX_DRAIN_MS, READY_GRACE_MS } from './limits.js';
import { Lobby } from './lobby.js';
import type { Report } from './messages.js';
import { localAddressOf, ownAddresses } from './own-addresses.js';
import { isRead } from './own-responses.js';
import { Target } from './target.js';
import { TunnelGate } from './tunnel-gate.js';
import { TunnelKeys } from './tunnel-keys.js';
import type { Route } from './visitor.js';
import { WaitingClients } from './waiting-clients.js';

/** What an operator needs of a process that is cut off from its database. */
const DIAGNOSTIC_PATH = /^\/(?:(?:v1\/(?:status|cluster|auth)|metrics|ui)\/?(?:\?|$)|ui\/)/i;
const STATUS_PATH = /^\/v1\/status\/?(?:\?|$)/i;
/** What can carry a renewal: its routes, and the connections of the SDK and of Socket.IO. */
const RENEWAL_PATH = /^\/(?:v1\/leases\/[^/?]+\/(?:keepalive|ttl)\/?(?:\?|$)|latchkey\/|socket\.io\/)/i;
const DRAIN_STEP_MS = 10;
/** Gives a busy keep-alive client time for one more request, whose response tells it to close. */
const MIN_DRAIN_MS = 100;
const STOPPING = 'this process is stopping';
const TAKEOVER = 'a takeover is in progress';
const UNREACHABLE = 'this standby cannot reach the active process; see its log';

export type FrontHost = {
  /** Null unless the key belongs to a live process of this database. */
  contactOf(publicKey: string): Promise<Contact | null>;
  /** The link to the target came up or went down. */
  onLinkChanged(): void;
  /** The target has called `announceLeave`. */
  onTargetLeaves?(): void;
  /** The `/metrics` of a process that does not serve. */
  metrics(): Promise<string>;
};

type Mode =
  | { readonly kind: 'serve'; readonly server: Server; readonly isReady: () => boolean }
  | { readonly kind: 'forward'; readonly readiness: Readiness; readonly server?: undefined }
  | { readonly kind: 'hold'; readonly server: Server | undefined }
  | {
      readonly kind: 'refuse';
      readonly reason: string;
      readonly server: Server | undefined;
      readonly keepsClients?: boolean;
    };

const isRenewing = ({ kind, server }: Mode): boolean => kind === 'hold' && server !== undefined;
const dropsClients = (mode: Mode): boolean => mode.kind === 'forward' || (mode.kind === 'refuse' && !mode.keepsClients);

const isOffered = (mode: Mode): boolean => mode.kind === 'forward' && mode.readiness === 'offered';

/** Owns the client port for the life of a process, and takes each client to whichever process is active. Every call is idempotent. */
export class Front {
  readonly url: string;
  readonly contact: Contact;
  private readonly keys = new TunnelKeys();
  private readonly gate: TunnelGate;
  private readonly lobby: Lobby;
  /** The connections that this process's own node has been given. */
  private readonly served = new Set<Socket>();
  private readonly startedServers = new WeakSet<Server>();
  private readonly waiting = new WaitingClients();
  private mode: Mode = { kind: 'refuse', reason: 'this process is starting', server: undefined };
  private target: Target | null = null;
  private readyUntilMs = 0;
  /** A standby's link has ended since the last call of `serve`, which follows each heartbeat. */
  private hasLostLink = false;
  private hasBeenReady = false;
  /** It has neither served nor had a link. Any other process lacks one only during a takeover or a fault. */
  private isNew = true;
  private isStopping = false;
  private isLeaving = false;
  private closing: Promise<void> | null = null;

  private constructor(
    private readonly settings: NodeSettings,
    private readonly loggers: Loggers,
    private readonly host: FrontHost,
    private readonly port: ClientPort,
  ) {
    this.url = `${settings.clientTls === null ? 'http' : 'https'}://${localAddressOf(port.address)}`;
    this.contact = { addresses: ownAddresses(port.address, settings.advertiseAddress), publicKey: this.keys.publicKey };
    this.lobby = new Lobby(settings, loggers, {
      routeOf: (request) => {
        const route = this.routeOf(request);
        this.waiting.note(request, route.kind === 'wait');
        return route;
      },
      whyNotReady: () => this.whyNotReady(),
      isStopping: () => this.isStopping,
      metrics: () => host.metrics(),
      lend: (server, socket, use) => this.lend(server, socket, use),
    });
    this.gate = new TunnelGate({
      keys: this.keys,
      listensBeyondLoopback: settings.listensBeyondLoopback === true,
      isOwnProcess: async (publicKey) => (await host.contactOf(publicKey)) !== null,
      report: () => this.report(),
      onClient: (tunnel) => this.accept(tunnel),
      onLinkEnded: () => {
        this.hasLostLink = true;
        if (this.seemsReplaced) this.dropClients();
      },
    });
    port.accept({ onClient: (socket) => this.accept(socket), onTunnel: (socket) => this.gate.accept(socket) });
  }

  /** Listens, and refuses requests until it is told otherwise. */
  static async open(settings: NodeSettings, loggers: Loggers, host: FrontHost): Promise<Front> {
    return new Front(settings, loggers, host, await ClientPort.open(settings));
  }

  get reachesTarget(): boolean {
    return this.target !== null && this.target.report !== null;
  }

  get hasWaitingClients(): boolean {
    return this.waiting.areThere;
  }

  get isReady(): boolean {
    return this.whyNotReady() === null;
  }

  /**
   * @param server the node's own, initialised and not listening. It gets the event `listening`, and `lent` before each request on a
   * connection that was accepted earlier.
   * @param isReady whether the node is ready, which its standbys are told
   */
  serve(server: Server, isReady: () => boolean = () => true): void {
    this.hasLostLink = false;
    this.enter({ kind: 'serve', server, isReady }, null);
  }

  /** A change of target ends what was forwarded to the previous one. */
  forward(contact: Contact, readiness: Readiness = 'ofTarget'): void {
    if (this.closing !== null) return;
    const target = this.target?.contact.publicKey === contact.publicKey ? this.target : this.createTarget(contact);
    this.enter({ kind: 'forward', readiness }, target);
    target.warnIfUnreachable();
  }

  /** New requests wait. Those under way go on, here or at the target. With `server`, renewals go to it, and the target is left. */
  hold(server?: Server): void {
    this.enter({ kind: 'hold', server }, server === undefined ? this.target : null);
  }

  /** Takes no new clients, and by default drops all. With `server`, the status, the metrics and the dashboard's files still come from it. */
  refuse(reason: string, server?: Server, keepsClients: boolean = false): void {
    this.enter({ kind: 'refuse', reason, server, keepsClients }, null);
  }

  canReach(contact: Contact): Promise<boolean> {
    return canDial(this.keys, contact, { listensBeyondLoopback: this.settings.listensBeyondLoopback === true });
  }

  beginStop(): void {
    this.isStopping = true;
    this.gate.tellLinks();
  }

  announceLeave(): void {
    this.isLeaving = true;
    this.beginStop();
  }

  close(): Promise<void> {
    return (this.closing ??= this.drain());
  }

  private async drain(): Promise<void> {
    this.beginStop();
    this.port.stopAccepting();
    const endMs = performance.now() + MAX_DRAIN_MS;
    await setTimeout(MIN_DRAIN_MS);
    while (!this.lobby.isIdle && performance.now() < endMs) await setTimeout(DRAIN_STEP_MS);
    // Those that remain are told what became of their request.
    this.refuse(STOPPING);
    const lastMs = performance.now() + MIN_DRAIN_MS;
    while (!this.lobby.isIdle && performance.now() < lastMs) await setTimeout(DRAIN_STEP_MS);
    this.gate.close();
    this.lobby.close();
    this.port.dropAll();
  }

  private enter(mode: Mode, target: Target | null): void {
    const { mode: before, target: targetBefore } = this;
    this.mode = mode;
    this.target = target;
    this.noteReadiness();
    if (this.isNew && isOffered(mode) && !isOffered(before)) this.lobby.reconsider();
    const isSameKind = mode.kind === before.kind && dropsClients(mode) === dropsClients(before);
    if (isSameKind && mode.server === before.server && target === targetBefore) return;
    if (target !== targetBefore) targetBefore?.close();
    const hasLoadFailed = isRenewing(before) && mode.server !== before.server;
    if (dropsClients(mode) || hasLoadFailed || this.seemsReplaced) this.dropClients();
    if (mode.server !== undefined && !this.startedServers.has(mode.server)) {
      this.startedServers.add(mode.server);
      mode.server.emit('listening');
    }
    this.gate.tellLinks();
    this.lobby.reconsider();
  }

  /** A standby ends its link when it takes over, which a process without its database cannot learn otherwise. */
  private get seemsReplaced(): boolean {
    return this.mode.kind === 'refuse' && this.hasLostLink;
  }

  private dropClients(): void {
    for (const socket of this.served) socket.destroy();
  }

  private createTarget(contact: Contact): Target {
    let takes: Report['takes'] | undefined;
    const target: Target = new Target(contact, {
      keys: this.keys,
      listensBeyondLoopback: this.settings.listensBeyondLoopback === true,
      logger: this.loggers.part('standby'),
      onLinkChanged: () => this.host.onLinkChanged(),
      onReport: () => {
        this.noteReadiness();
        if (takes !== target.report?.takes) this.lobby.reconsider();
        takes = target.report?.takes;
        if (target.report?.isLeaving === true) this.host.onTargetLeaves?.();
      },
    });
    return target;
  }

  private accept(socket: Socket): void {
    if (this.mode.kind !== 'serve') return this.lobby.accept(socket);
    keepWhileOpen(this.served, socket);
    this.mode.server.emit('connection', socket);
  }

  private lend(server: Server, socket: Socket, use: EventEmitter): void {
    keepWhileOpen(this.served, socket, use);
    server.emit('lent', socket, use);
  }

  private routeOf(request: IncomingMessage): Route {
    const { mode, target } = this;
    if (mode.kind === 'serve') return { kind: 'local', server: mode.server };
    const isWebSocket = /^websocket$/i.test(request.headers.upgrade ?? '');
    const isDiagnostic = isRead(request) && !isWebSocket && DIAGNOSTIC_PATH.test(request.url ?? '');
    if (mode.kind === 'refuse')
      return mode.server !== undefined && isDiagnostic ? { kind: 'local', server: mode.server } : mode;
    const isRenewal = RENEWAL_PATH.test(request.url ?? '');
    if (isRenewal && mode.server !== undefined) return { kind: 'local', server: mode.server };
    // What came through a tunnel never enters another, so there is no loop.
    if (forwarderOf(request.socket) !== null) return { kind: 'refuse', reason: TAKEOVER };
    if (this.isStopping && isWebSocket) return { kind: 'refuse', reason: STOPPING };
    const takes = mode.kind === 'forward' ? target?.report?.takes : 'none';
    if (
      target !== null &&
      (takes === 'all' || (takes === 'renewals' && isRenewal) || (takes === 'diagnostics' && isDiagnostic))
    )
      return { kind: 'target', target };
    const asksForStatus = isDiagnostic && STATUS_PATH.test(request.url ?? '');
    if (asksForStatus && this.isNew && isOffered(mode) && !this.isStopping) return { kind: 'ownStatus' };
    return {
      kind: 'wait',
      reason: this.problem() ?? (mode.kind === 'forward' && !this.reachesTarget ? UNREACHABLE : TAKEOVER),
    };
  }

  private report(): Report {
    const { mode } = this;
    if (this.isStopping) return { takes: 'none', problem: 'the active process is stopping', isLeaving: this.isLeaving };
    if (mode.kind === 'serve') return { takes: 'all', problem: this.problem() };
    if (isRenewing(mode)) return { takes: 'renewals', problem: null };
    if (mode.kind !== 'refuse') return { takes: 'none', problem: mode.kind === 'hold' ? null : TAKEOVER };
    return {
      takes: mode.server === undefined ? 'none' : 'diagnostics',
      problem: `the active process says: ${mode.reason}`,
    };
  }

  /** What keeps this process from being ready at this moment. */
  private problem(): string | null {
    const { mode } = this;
    if (mode.kind === 'serve') return mode.isReady() ? null : 'the active process is not ready';
    if (mode.kind === 'refuse') return mode.reason;
    // A load balancer would keep renewals from a process that is not ready. A new one is not ready until it has loaded.
    if (mode.kind === 'hold') return isRenewing(mode) && this.hasBeenReady ? null : TAKEOVER;
    if (typeof mode.readiness === 'object') return mode.readiness.problem;
    const report = this.target?.report ?? null;
    if (report !== null) return report.problem;
    return mode.readiness === 'offered' ? null : UNREACHABLE;
  }

  private noteReadiness(): void {
    const { mode } = this;
    if (mode.kind === 'refuse' || (mode.kind === 'forward' && typeof mode.readiness === 'object'))
      this.readyUntilMs = 0;
    else if (this.problem() === null) this.readyUntilMs = Infinity;
    else this.readyUntilMs = Math.min(this.readyUntilMs, performance.now() + READY_GRACE_MS);
    if (mode.kind === 'serve' || this.reachesTarget) this.isNew = false;
    this.hasBeenReady ||= this.readyUntilMs === Infinity;
  }

  private whyNotReady(): string | null {
    if (this.isStopping) return STOPPING;
    return this.mode.kind !== 'serve' && performance.now() < this.readyUntilMs ? null : this.problem();
  }
}
