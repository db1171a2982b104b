import { EventEmitter } from 'node:events';
import type { ErrorBody } from '@latchkey/contracts';
import { eventLoopScheduler } from '@latchkey/scheduler';
import type { SocketSession } from './socket-session.js';

/** One watch of a connection, under the id that its client knows. Emits `close` once. */
export class SocketWatch extends EventEmitter {
  isClosed = false;

  constructor(
    readonly session: SocketSession,
    readonly watchId: string,
  ) {
    super();
  }

  send(event: string, payload: object): void {
    if (!this.isClosed)
      eventLoopScheduler.timed(() => this.session.socket.emit(event, { watchId: this.watchId, ...payload }));
  }

  endWith(error: ErrorBody): void {
    this.send('watch:ended', { error });
    this.close();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.emit('close');
  }
}
