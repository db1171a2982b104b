import type { Socket } from 'socket.io';
import { DISCONNECT_BYTES, PAUSE_WATCHES_BYTES, UnreadOutput } from '@latchkey/node-service';
import { bufferedBytesOf } from '../../../connections/sockets/engine-io-internals.js';

/**
 * Measures what is queued for one client. Engine.IO flushes its queue only when the previous batch has been written (WebSocket) or
 * the client has asked for more (polling), so the queue grows exactly when the client is slow.
 */
export class SendBacklog {
  readonly unread: UnreadOutput = new UnreadOutput(() => this.queuedBytes);
  private queuedBytes = 0;

  constructor(
    private readonly connection: Socket['conn'],
    onWritable: () => void,
  ) {
    connection.on('packetCreate', ({ data }: { readonly data?: unknown }) => {
      if (this.queuedBytes > DISCONNECT_BYTES) connection.close(true);
      if (typeof data === 'string') this.queuedBytes += Buffer.byteLength(data);
    });
    connection.on('flush', () => {
      const wasWritable = this.isWritable;
      this.queuedBytes = 0;
      if (!wasWritable) onWritable();
    });
  }

  get unsentBytes(): number {
    return this.queuedBytes;
  }

  /** The queued bytes, plus those that the WebSocket below has yet to write. */
  get heldBytes(): number {
    return this.queuedBytes + bufferedBytesOf(this.connection);
  }

  get isWritable(): boolean {
    return this.queuedBytes < PAUSE_WATCHES_BYTES;
  }
}
