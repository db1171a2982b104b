import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { finished } from 'node:stream/promises';
import { HttpStatus } from '@nestjs/common';
import { errorBody } from '@latchkey/contracts';
import type { Loggers } from '@latchkey/node-service';
import { forwarderOf } from '../../admission/forwarded-clients.js';
import { machineNamesOf } from '../../admission/origin-policy.js';
import type { NodeSettings } from '../../settings/settings.js';
import { acceptClientTls } from '../../admission/client-tls.js';
import { toOriginForm } from '../../transport/http/absolute-form.js';
import { createClientServer } from '../../transport/http/http-adapter.js';
import { isTooLarge } from '../../transport/http/http-gate.js';
import { SPARE_CONNECTIONS } from '../../connections/limits/connection-limit.js';
import { IncompleteRequests } from '../../connections/uploads/incomplete-requests.js';
import { keepWritableAfterEnd } from '../../connections/sockets/node-internals.js';
import { keepWhileOpen } from './client-port.js';
import { MAX_PIPELINED_REQUESTS } from './limits.js';
import { isRead, OwnResponses } from './own-responses.js';
import { sendBack, sendOn, splice } from './relay.js';
import { Visitor, type Route } from './visitor.js';

/** Like the node's router, it ignores case and a trailing slash. */
const OWN_PATH = /^\/(healthz|readyz|metrics)\/?(?:[?#]|$)/i;
/** A cheap route that admits the same callers as `/metrics`. */
const ACCESS_CHECK_PATH = '/v1/status';
const SWEEP_INTERVAL_MS = 2_000;

type LobbyHost = {
  routeOf(request: IncomingMessage): Route;
  whyNotReady(): string | null;
  isStopping(): boolean;
  metrics(): Promise<string>;
  /** This process's own node has the connection until `use` closes. */
  lend(server: Server, socket: Socket, use: ServerResponse | Socket): void;
};

/** The HTTP server for connections that arrive while this process does not serve. It routes each request anew. */
export class Lobby {
  private readonly server = createClientServer();
  private readonly incomplete = new IncompleteRequests(this.server);
  private readonly visitors = new Map<Socket, Visitor>();
  /** The connections that have asked nothing of a node, so that no node's limits cover them. Oldest first. */
  private readonly uncounted = new Set<Socket>();
  private readonly sweeper = setInterval(() => this.sweep(), SWEEP_INTERVAL_MS).unref();
  private readonly respond: OwnResponses;
  private readonly hostNames: readonly string[];

  constructor(
    private readonly settings: NodeSettings,
    private readonly loggers: Loggers,
    private readonly host: LobbyHost,
  ) {
    const { server } = this;
    this.respond = new OwnResponses(settings);
    this.hostNames = machineNamesOf(settings);
    server.on('connection', (socket: Socket) => this.onConnection(socket));
    server.on('request', (request, response) => this.onRequest(request, response));
    server.on('checkContinue', (request, response) => {
      if (!isTooLarge(request)) response.writeContinue();
      this.onRequest(request, response);
    });
    server.on('upgrade', (request, _socket, head) => this.guard(request, this.upgrade(request, head)));
    if (settings.clientTls !== null) acceptClientTls(server, settings.clientTls, loggers.part('tls'));
    // Starts Node's timeouts for requests, and the reloading of certificates.
    server.emit('listening');
  }

  get isIdle(): boolean {
    return [...this.visitors.values()].every(({ openRequests }) => openRequests === 0);
  }

  accept(socket: Socket): void {
    this.server.emit('connection', socket);
  }

  reconsider(): void {
    for (const visitor of this.visitors.values()) visitor.reconsider();
  }

  close(): void {
    clearInterval(this.sweeper);
    this.server.close();
  }

  private onConnection(socket: Socket): void {
    // Makes room before the port is full: otherwise idle connections without credentials could lock everyone out.
    const [oldest] = this.uncounted;
    if (oldest !== undefined && this.visitors.size >= this.settings.maxConnections + SPARE_CONNECTIONS / 2)
      this.uncounted.delete(oldest.destroy());
    // The lobby, the relay and the node each listen for its end.
    socket.setMaxListeners(2 * socket.getMaxListeners());
    keepWhileOpen(this.uncounted, socket);
    const visitor = new Visitor(socket, this.hostNames);
    this.visitors.set(socket, visitor);
    keepWritableAfterEnd(socket, () => visitor.isForwarding);
    socket.once('close', () => this.visitors.delete(socket));
  }

  private onRequest(request: IncomingMessage, response: ServerResponse): void {
    const visitor = this.visitors.get(request.socket);
    if (visitor === undefined || visitor.openRequests >= MAX_PIPELINED_REQUESTS) return void request.socket.destroy();
    visitor.openRequests += 1;
    response.once('close', () => (visitor.openRequests -= 1));
    // Before Node starts the next request of the connection.
    response.prependOnceListener('finish', () => visitor.release());
    const begin = (): void => this.guard(request, this.handle(visitor, request, response));
    // A pipelined request waits for the responses before it, as on a node.
    if (response.socket === null) response.once('socket', () => process.nextTick(begin));
    else begin();
  }

  private async handle(visitor: Visitor, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url: target = '/' } = request;
    toOriginForm(request);
    this.incomplete.follow(request, response);
    if (this.host.isStopping() || forwarderOf(request.socket) !== null) response.setHeader('connection', 'close');
    const own = isRead(request) ? OWN_PATH.exec(request.url ?? '')?.[1]?.toLowerCase() : undefined;
    if (own !== undefined && this.host.routeOf(request).kind !== 'local') {
      closeIfServedByOther(visitor, null, response);
      return this.answerItself(own, visitor, response, target);
    }
    this.uncounted.delete(request.socket);
    const destination = await visitor.destination(() => this.host.routeOf(request));
    if (destination.kind === 'refuse')
      return this.respond.notExecuted(response.setHeader('connection', 'close'), destination.reason);
    if (destination.kind === 'ownStatus') return this.respond.nodeStatus(response.setHeader('connection', 'close'));
    closeIfServedByOther(visitor, destination.kind === 'local' ? destination.server : null, response);
    if (destination.kind === 'local') {
      this.host.lend(destination.server, request.socket, response);
      return void destination.server.emit('request', request, response);
    }
    const answer = await sendOn(request, destination.tunnel, target);
    if (this.host.isStopping()) response.setHeader('connection', 'close');
    if (answer !== null) sendBack(answer, response);
    else if (request.socket.readableEnded) request.socket.destroy();
    else this.respond.lost(response);
  }

  private async answerItself(name: string, visitor: Visitor, response: ServerResponse, target: string): Promise<void> {
    const refusal = name === 'metrics' ? await this.refusalOf(visitor, response.req, target) : null;
    if (refusal === 'lost') return this.respond.lost(response);
    if (refusal !== null) return sendBack(refusal, response);
    if (name === 'metrics') return this.respond.metrics(response, await this.host.metrics());
    const problem = name === 'readyz' ? this.host.whyNotReady() : null;
    if (problem === null) this.respond.status(response, name === 'readyz' ? 'ready' : 'ok');
    else this.respond.error(response, errorBody('UNAVAILABLE', problem, { standby: true }));
  }

  /** Asks the active process whether it admits the caller. Without one, all are admitted: a standby's metrics hold no data, and are needed most then. */
  private async refusalOf(
    visitor: Visitor,
    request: IncomingMessage,
    target: string,
  ): Promise<IncomingMessage | 'lost' | null> {
    const destination = await visitor.destination(() => {
      const route = this.host.routeOf(request);
      return route.kind === 'wait' ? { ...route, kind: 'refuse' } : route;
    });
    if (destination.kind !== 'tunnel') return this.host.routeOf(request).kind === 'target' ? 'lost' : null;
    // A target in absolute form names the host before its path.
    const host = target.slice(0, target.length - (request.url?.length ?? 0));
    const answer = await sendOn(request, destination.tunnel, host + ACCESS_CHECK_PATH);
    if (answer?.statusCode !== HttpStatus.OK) return answer ?? 'lost';
    await finished(answer.resume()).catch(() => undefined);
    request.unpipe().resume();
    return null;
  }

  private async upgrade(request: IncomingMessage, head: Buffer): Promise<void> {
    const { socket } = request;
    const visitor = this.visitors.get(socket);
    // Behind an unanswered request, it would share that one's tunnel.
    if (visitor === undefined || visitor.openRequests > 0) return void socket.destroy();
    this.uncounted.delete(socket);
    // An SDK gives up after a second, and connects again.
    const leave = (): void => void socket.destroy();
    socket.once('end', leave);
    const destination = await visitor.destination(() => this.host.routeOf(request));
    socket.off('end', leave);
    if (destination.kind === 'refuse') return this.respond.notUpgraded(request, destination.reason);
    if (destination.kind === 'ownStatus') return this.respond.notUpgraded(request, 'the status is no WebSocket');
    if (destination.kind === 'tunnel') return splice(request, head, destination.tunnel);
    this.host.lend(destination.server, socket, socket);
    destination.server.emit('upgrade', request, socket, head);
  }

  private guard({ socket }: IncomingMessage, handling: Promise<void>): void {
    handling.catch((error: unknown) => {
      this.loggers.part('standby').error('forwarding a request failed unexpectedly', { error });
      socket.destroy();
    });
  }

  private sweep(): void {
    const nowMs = performance.now();
    for (const visitor of this.visitors.values()) visitor.sweep(nowMs);
  }
}

/** A node listens for the end of each connection that it has served, which would keep a stopped one in memory. */
function closeIfServedByOther(visitor: Visitor, server: Server | null, response: ServerResponse): void {
  if ((visitor.servedBy ??= server) !== server) response.setHeader('connection', 'close');
}
