import type { IncomingMessage } from 'node:http';
import type { Socket as TcpSocket } from 'node:net';
import type { Socket } from 'socket.io';
import type { ErrorBody } from '@latchkey/contracts';
import type { ConnectionSlot, Credentials, Principal } from '@latchkey/node-service';
import type { ClientAdmission } from '../../admission/client-admission.js';
import { credentialsOf } from '../../admission/request-credentials.js';

/**
 * Counts an Engine.IO session against the connection limits. It has a slot of its own, because it moves between TCP connections. Those
 * carry no token, so they take on the session's identity; otherwise the node would close them as unauthenticated.
 */
export class EngineSession {
  /** Read at once: the certificate is gone when the first TCP connection closes. */
  readonly credentials: Credentials;
  private readonly polling = new Set<TcpSocket>();
  private principal: Principal | null = null;

  constructor(
    private readonly connection: Socket['conn'],
    readonly slot: ConnectionSlot,
    private readonly admission: ClientAdmission,
    /** Set if the node had no room for the first TCP connection. */
    readonly refusal: ErrorBody | null,
  ) {
    this.credentials = credentialsOf(connection.request);
    this.follow(connection.request, connection.transport.name === 'websocket');
    connection.once('close', () => slot.release());
  }

  /** Call it with each HTTP request of the session. */
  follow({ socket }: IncomingMessage, isUpgrade: boolean): void {
    const slot = this.admission.slotOf(socket);
    // A WebSocket lives as long as the session, and would count twice.
    if (isUpgrade && !this.connection.upgrading && !this.connection.upgraded) slot.release();
    else if (this.principal === null) this.polling.add(socket);
    else slot.identify(this.principal);
  }

  identify(principal: Principal): void {
    this.principal = principal;
    this.slot.identify(principal);
    for (const socket of this.polling) this.admission.slotOf(socket).identify(principal);
    this.polling.clear();
  }
}
