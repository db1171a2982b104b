import type { Socket } from 'socket.io';
import type { NodeAnnouncement, ResponseFrame } from '@latchkey/contracts';
import type { ClientLink, SharedMessage } from '@latchkey/node-service';
import { encodeAnnouncement, encodeResponses, encodeWatchFrame, packedMessage } from './frame-encoder.js';
import type { SocketMessage } from './socket-message.js';

/** The part of engine.io's websocket transport that is looked at: the `ws` socket below and its `drain`. */
type WebSocketTransport = {
  readonly socket?: { readonly bufferedAmount: number };
  on(event: 'drain', listener: () => void): void;
};

/** A client that leaves so much unread is beyond help: it is cut off, and may come back. */
const MAX_UNSENT_BYTES = 32 * 1024 * 1024;

/** One Socket.IO connection, websocket only. */
export class SocketLink implements ClientLink {
  /** Handed to Socket.IO and not yet to the websocket. */
  private queuedBytes = 0;
  private readonly transport: WebSocketTransport;

  constructor(
    private readonly socket: Socket,
    onDrain: () => void,
  ) {
    // engine.io does not declare what its websocket transport has.
    this.transport = socket.conn.transport;
    socket.conn.on('flush', () => {
      this.queuedBytes = 0;
    });
    this.transport.on('drain', onDrain);
  }

  /** For each message of the client, when it arrives. */
  onMessage(listener: (message: Buffer) => void): void {
    this.socket.conn.on('message', (message: unknown) => {
      // Text is Socket.IO's own; and it may have ended the connection before the client's last words came.
      if (Buffer.isBuffer(message) && this.socket.connected) listener(message);
    });
  }

  get unsentBytes(): number {
    return this.queuedBytes + (this.transport.socket?.bufferedAmount ?? 0);
  }

  scheduleFlush(flush: () => void): void {
    process.nextTick(flush);
  }

  sizeOf(message: SharedMessage): number {
    return packedMessage(message).byteLength;
  }

  announce(announcement: NodeAnnouncement): void {
    this.send(encodeAnnouncement(announcement));
  }

  sendResponses(responses: ResponseFrame): void {
    this.send(encodeResponses(responses));
  }

  sendWatch(entries: readonly (readonly [watchId: number, message: SharedMessage])[]): void {
    this.send(encodeWatchFrame(entries));
  }

  private send({ message, options }: SocketMessage): void {
    this.queuedBytes += message.byteLength;
    this.socket.conn.write(message, options);
    if (this.unsentBytes > MAX_UNSENT_BYTES) this.socket.disconnect(true);
  }
}
