import { ServerResponse, type IncomingMessage } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import type { Server, Socket } from 'socket.io';
import { WireError, wireError, type NodeService } from '@latchkey/node-service';
import { ClientAdmission } from '../auth/client-admission.js';
import { NODE_SERVICE } from '../cluster/tokens.js';
import { HttpRequests } from '../http/http-requests.js';
import { ConnectionLimit } from '../http/limits/connection-limit.js';
import { OriginPolicy } from '../origins/origin-policy.js';
import { EngineSession } from './engine-session.js';
import { SendBacklog } from './send-backlog.js';
import { SocketSession } from './socket-session.js';

/** A polling client that reads nothing for this long is cut off, as on the HTTP routes. */
const MAX_SILENCE_MS = 30_000;

/** Checks a handshake's origin and credentials, and the limits on connections. */
@Injectable()
export class SocketAdmission {
  private readonly sessions = new Map<string | null, EngineSession>();
  private readonly byConnection = new WeakMap<Socket['conn'], EngineSession>();

  constructor(
    @Inject(NODE_SERVICE) private readonly service: NodeService,
    @Inject(ClientAdmission) private readonly clients: ClientAdmission,
    @Inject(ConnectionLimit) private readonly limit: ConnectionLimit,
    @Inject(OriginPolicy) private readonly origins: OriginPolicy,
    @Inject(HttpRequests) private readonly requests: HttpRequests,
  ) {}

  /** Engine.IO takes its requests before Express, so no HTTP middleware sees them. */
  attach({ engine }: Server): void {
    engine.on('connection', (connection: Socket['conn']) => {
      const { sid } = connection.transport;
      const slot = this.service.slots.open(() => connection.close(true));
      const session = new EngineSession(connection, slot, this.clients, this.limit.admit(connection.request.socket));
      this.sessions.set(sid, session);
      this.byConnection.set(connection, session);
      connection.once('close', () => this.sessions.delete(sid));
    });
    engine.use((request: IncomingMessage, response: unknown, next: () => void) => {
      const isPolling = response instanceof ServerResponse;
      if (isPolling) response.setTimeout(MAX_SILENCE_MS, () => response.destroy());
      const sid = new URL(request.url ?? '', 'http://localhost').searchParams.get('sid');
      this.sessions.get(sid)?.follow(request, !isPolling);
      next();
    });
  }

  /** @throws WireError */
  async admit(socket: Socket): Promise<SocketSession> {
    const session = this.byConnection.get(socket.conn);
    if (session === undefined) throw wireError('CANCELLED', 'the client disconnected');
    const token: unknown = socket.handshake.auth['token'] ?? session.credentials.token;
    if (token !== undefined && typeof token !== 'string')
      throw wireError('INVALID_ARGUMENT', 'auth.token: must be text', { field: 'token' });
    if (session.refusal !== null) throw new WireError(session.refusal);
    await this.origins.checkSocket(socket.request, token);
    const principal = await this.service.access.authenticate({ ...session.credentials, token });
    session.identify(principal);
    const backlog = new SendBacklog(socket.conn, () => this.service.watchHub.writable());
    return new SocketSession(socket, this.requests.as(principal, backlog), backlog, session.slot);
  }
}
