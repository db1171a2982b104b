import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Inject, Injectable } from '@nestjs/common';
import type { ExtendedError, Socket as ClientSocket } from 'socket.io';
import type { ErrorBody } from '@latchkey/contracts';
import {
  ANONYMOUS,
  principalOf,
  WireError,
  type ConnectionSlot,
  type NodeService,
  type Principal,
} from '@latchkey/node-service';
import { NODE_SERVICE } from '../injection-tokens.js';
import { credentialsOf, TOKEN_HEADER } from './request-credentials.js';

/** Matches at least every route that is `@Public()`, `@OwnGuard()` or `@Unthrottled()`. */
const MAY_BE_EXEMPT = /^(?!\/v1\/)|^\/v1\/(auth|leases\/|safe-to-stop)|\/(release|resign)/i;

type AdmittedClient = { readonly principal: Principal; readonly slot: ConnectionSlot };

/** Presents the client port's sockets and their credentials to the node service, which authenticates and limits them. */
@Injectable()
export class ClientAdmission {
  private readonly slots = new WeakMap<Socket, ConnectionSlot>();
  private readonly principals = new WeakMap<ClientSocket, Principal>();

  constructor(@Inject(NODE_SERVICE) private readonly service: NodeService) {}

  attach(server: Server): void {
    server.on('connection', (socket: Socket) => this.slotOf(socket));
  }

  /** Call it before the body is read, so that a slow upload with valid credentials does not time out as unauthenticated. */
  follow(request: IncomingMessage, response: ServerResponse): void {
    // Shared caches recognise only `Authorization` as making a response private, not this header.
    if (TOKEN_HEADER in request.headers) response.setHeader('cache-control', 'no-store');
    const slot = this.slotOf(request.socket);
    if (slot.isProvisional) slot.identify(principalOf(credentialsOf(request)));
    // Otherwise the node might close it during a later request.
    if (slot.isProvisional) response.setHeader('connection', 'close');
  }

  /** Anticipates the guard's refusal of a caller over its request rate, before the body is parsed. Null leaves the decision to the guard. */
  throttled(request: IncomingMessage): ErrorBody | null {
    const refusal = this.slotOf(request.socket).throttled(() => principalOf(credentialsOf(request)));
    return refusal === null || MAY_BE_EXEMPT.test(request.url ?? '') ? null : refusal;
  }

  /**
   * @param token from a socket's handshake; overrides the request's header
   * @throws WireError
   */
  async admit(request: IncomingMessage, token?: string): Promise<AdmittedClient> {
    const credentials = credentialsOf(request);
    const principal = await this.service.access.authenticate(token === undefined ? credentials : { token });
    const slot = this.slotOf(request.socket);
    slot.identify(principal);
    return { principal, slot };
  }

  /** Authenticates a Socket.IO connection. Resolves to the error that a middleware refuses it with, if any. */
  async handshake(socket: ClientSocket, token?: string): Promise<ExtendedError | undefined> {
    try {
      this.principals.set(socket, (await this.admit(socket.request, token)).principal);
      return undefined;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return Object.assign(new Error(error.body.message), { data: error.body });
    }
  }

  clientOf(socket: ClientSocket): AdmittedClient {
    return { principal: this.principals.get(socket) ?? ANONYMOUS, slot: this.slotOf(socket.request.socket) };
  }

  slotOf(socket: Socket): ConnectionSlot {
    const known = this.slots.get(socket);
    if (known !== undefined) return known;
    const slot = this.service.slots.open(() => socket.destroy());
    this.slots.set(socket, slot);
    if (socket.destroyed) slot.release();
    else socket.once('close', () => slot.release());
    return slot;
  }
}
