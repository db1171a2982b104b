import { Inject } from '@nestjs/common';
import {
  SubscribeMessage,
  type OnGatewayConnection,
  type OnGatewayDisconnect,
  type OnGatewayInit,
} from '@nestjs/websockets';
import type { Server } from 'socket.io';
import { errorBody } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { paceSessions } from '../../connections/sockets/paced-connections.js';
import { limitMessageUploads } from '../../connections/uploads/message-uploads.js';
import { UploadLimit } from '../../connections/uploads/upload-limit.js';
import { CancelWatchMessage } from './connection.dto.js';
import { JsonGateway, Payload, Session } from './decorators.js';
import { EngineGate } from './engine-gate.js';
import { paceInput } from './paced-input.js';
import { SocketAdmission } from './socket-admission.js';
import { sendError, SocketErrorFilter } from './socket-error.filter.js';
import type { ApiSocket, SocketSession } from './session/socket-session.js';

const MAX_SHOWN_CHARACTERS = 64;

/** Opens and ends the sessions of the JSON API (docs/reference/socket-io.md). */
@JsonGateway()
export class ConnectionGateway implements OnGatewayInit, OnGatewayConnection, OnGatewayDisconnect {
  private readonly sessions = new Set<SocketSession>();

  constructor(
    @Inject(EngineGate) private readonly gate: EngineGate,
    @Inject(SocketAdmission) private readonly admission: SocketAdmission,
    @Inject(UploadLimit) private readonly uploads: UploadLimit,
    @Inject(SocketErrorFilter) private readonly errors: SocketErrorFilter,
  ) {}

  get connectionCount(): number {
    return this.sessions.size;
  }

  get unsentBytes(): number {
    return [...this.sessions].reduce((sum, { backlog }) => sum + backlog.unsentBytes, 0);
  }

  afterInit(server: Server): void {
    paceSessions(server);
    this.gate.attach(server);
    this.admission.attach(server);
    paceInput(server, (connection) => this.uploads.poolOf(this.admission.slotOf(connection)));
    limitMessageUploads(server.engine, this.uploads, (_request, connection) => this.admission.slotOf(connection));
    server.use((socket, next) => void this.shakeHands(socket, next));
  }

  handleConnection(socket: ApiSocket): void {
    this.sessions.add(socket.data.session);
    // Nest ignores an unknown event, and its sender would wait for the acknowledgement for ever.
    socket.onAny((name: string | number, ...args: unknown[]) => {
      const event = String(name).slice(0, MAX_SHOWN_CHARACTERS);
      if (event.includes(':') && socket.listenerCount(event) > 0) return;
      sendError(socket, event, args.at(-1), errorBody('NOT_FOUND', `no such event: ${JSON.stringify(event)}`));
    });
  }

  handleDisconnect(socket: ApiSocket): void {
    this.sessions.delete(socket.data.session);
    socket.data.session.end();
    socket.conn.close();
  }

  @SubscribeMessage('watch:cancel')
  @Unthrottled()
  cancelWatch(@Session() { watches }: SocketSession, @Payload() { watchId }: CancelWatchMessage): object {
    const watch = watches.get(watchId);
    watch?.close();
    return { cancelled: watch !== undefined };
  }

  private async shakeHands(socket: ApiSocket, next: (error?: Error) => void): Promise<void> {
    try {
      socket.data.session = await this.admission.admit(socket);
      next();
    } catch (error) {
      const data = this.errors.bodyOf(error);
      next(Object.assign(new Error(data.message), { data }));
    }
  }
}
