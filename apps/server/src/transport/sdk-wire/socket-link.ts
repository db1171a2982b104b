import type { Socket } from 'socket.io';
import type { NodeAnnouncement, ResponseFrame, ResultOf } from '@latchkey/contracts';
import { DISCONNECT_BYTES, type ClientLink, type SharedMessage } from '@latchkey/node-service';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { bufferedBytesOf, onWritten } from '../../connections/sockets/engine-io-internals.js';
import {
  encodeAnnouncement,
  encodeLargeWatchFrame,
  encodeLeaseInSteps,
  encodeResponses,
  encodeWatchFrame,
  packedMessage,
  packInSteps,
} from './frame-encoder.js';
import type { SocketMessage } from './socket-message.js';

/** Frames are written after this turn's callbacks, so their cost is estimated. */
const WRITE_COST_MS = 0.03;
const WRITTEN_BYTES_PER_MS = 512 * 1024;

/** One Socket.IO connection, websocket only. */
export class SocketLink implements ClientLink {
  /** The bytes that were handed to Socket.IO and not yet to the websocket. */
  private queuedBytes = 0;
  /**
   * The unsent bytes at which the client is disconnected. It is raised while a large revision is in flight, because
   * that cannot be sent in parts.
   */
  private allowedBytes = DISCONNECT_BYTES;
  readonly copiesMessages: boolean;

  constructor(
    private readonly socket: Socket,
    onDrain: () => void,
  ) {
    this.copiesMessages = socket.handshake.secure;
    socket.conn.on('flush', () => {
      this.queuedBytes = 0;
    });
    onWritten(socket.conn, onDrain);
  }

  /** Calls `listener` with each message of the client as it arrives. */
  onMessage(listener: (message: Buffer) => void): void {
    this.socket.conn.on('message', (message: unknown) => {
      // Text messages belong to Socket.IO, which may also have ended the connection before the client's last messages
      // arrived.
      if (Buffer.isBuffer(message) && this.socket.connected) listener(message);
    });
  }

  get unsentBytes(): number {
    return this.queuedBytes + bufferedBytesOf(this.socket.conn);
  }

  scheduleFlush(flush: () => void): void {
    eventLoopScheduler.charge(WRITE_COST_MS);
    process.nextTick(flush);
  }

  sizeOf(message: SharedMessage): number {
    const { byteLength } = packedMessage(message);
    eventLoopScheduler.charge(byteLength / WRITTEN_BYTES_PER_MS);
    return byteLength;
  }

  prepare(message: SharedMessage): Steps {
    return packInSteps(message);
  }

  announce(announcement: NodeAnnouncement): void {
    this.send(encodeAnnouncement(announcement));
  }

  sendResponses(responses: ResponseFrame): void {
    this.send(encodeResponses(responses));
  }

  *sendLease(id: number, lease: ResultOf<'leaseInfo'>): Steps {
    this.send(yield* encodeLeaseInSteps(id, lease));
  }

  sendWatch(entries: readonly (readonly [watchId: number, message: SharedMessage])[]): void {
    let start = 0;
    entries.forEach(([watchId, message], index) => {
      if (!message.isLarge) return;
      if (index > start) this.send(encodeWatchFrame(entries.slice(start, index)));
      start = index + 1;
      const frame = encodeLargeWatchFrame(watchId, message);
      this.allowedBytes = Math.max(this.allowedBytes, DISCONNECT_BYTES + frame.byteCount);
      this.send(frame);
    });
    if (start < entries.length) this.send(encodeWatchFrame(start === 0 ? entries : entries.slice(start)));
  }

  private send({ message, options, byteCount }: SocketMessage): void {
    this.queuedBytes += byteCount;
    this.socket.conn.write(message, options);
    const { unsentBytes } = this;
    if (unsentBytes > this.allowedBytes) this.socket.disconnect(true);
    else if (unsentBytes < DISCONNECT_BYTES / 2) this.allowedBytes = DISCONNECT_BYTES;
  }
}
