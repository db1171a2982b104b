import { ServerResponse, type IncomingMessage } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import type { Server, Socket } from 'socket.io';
import { WireError, wireError, type ConnectionSlot, type NodeService } from '@latchkey/node-service';
import { ClientAdmission } from '../../admission/client-admission.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { ApiRequests } from '../../api/requests/api-requests.js';
import { ConnectionLimit } from '../../connections/limits/connection-limit.js';
import { WaitingAcquires } from '../../api/requests/waiting-acquires.js';
import { OriginPolicy } from '../../admission/origin-policy.js';
import { queryOf } from './engine-gate.js';
import { EngineSession } from './engine-session.js';
import { SendBacklog } from './session/send-backlog.js';
import { SocketSession } from './session/socket-session.js';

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
    @Inject(ApiRequests) private readonly requests: ApiRequests,
    @Inject(WaitingAcquires) private readonly waits: WaitingAcquires,
  ) {}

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
      this.sessions.get(queryOf(request).get('sid'))?.follow(request, !(response instanceof ServerResponse));
      next();
    });
  }

  slotOf(connection: Socket['conn'] | undefined): ConnectionSlot | undefined {
    return connection === undefined ? undefined : this.byConnection.get(connection)?.slot;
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
    return new SocketSession(socket, this.requests.as(principal, backlog), backlog, session.slot, this.waits);
  }
}
