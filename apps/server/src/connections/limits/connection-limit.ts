import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Inject, Injectable } from '@nestjs/common';
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { WireError } from '@latchkey/node-service';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';

/** Accepted beyond the limit, so that clients learn why they are refused and a full node still passes its health checks. */
export const SPARE_CONNECTIONS = 256;
const EXEMPT_PATH = /^\/(healthz|readyz|metrics|v1\/safe-to-stop)(\?|$)/;

/** Caps the connections of the client port, HTTP and WebSocket together. */
@Injectable()
export class ConnectionLimit {
  private readonly admitted = new Set<Socket>();

  constructor(@Inject(SETTINGS) private readonly settings: NodeSettings) {}

  attach(server: Server): void {
    server.maxConnections = this.settings.maxConnections + SPARE_CONNECTIONS;
    server.on('connection', (socket: Socket) => this.admit(socket));
  }

  /** Gives the socket a slot unless it has one. Returns the refusal if none is free. */
  admit(socket: Socket): ErrorBody | null {
    if (this.admitted.has(socket) || socket.destroyed) return null;
    const max = this.settings.maxConnections;
    if (this.admitted.size >= max) {
      const message = `this node is at its limit of ${max} client connections (LATCHKEY_MAX_CONNECTIONS)`;
      return errorBody('OVERLOADED', message, { limit: 'connections', max });
    }
    this.admitted.add(socket);
    socket.once('close', () => this.admitted.delete(socket));
    return null;
  }

  /** @throws WireError if the request arrived on a connection beyond the limit */
  check(request: IncomingMessage, response: ServerResponse): void {
    const refusal = this.admit(request.socket);
    if (refusal === null) return;
    response.setHeader('connection', 'close');
    if (!EXEMPT_PATH.test(request.url ?? '')) throw new WireError(refusal);
  }
}
