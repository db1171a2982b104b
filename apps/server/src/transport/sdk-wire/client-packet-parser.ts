/**
 * The parser for Socket.IO's `parser` option on the client wire. Socket.IO only opens and closes a connection. The
 * messages in between are binary, and are read and written at the engine.io level (`SocketLink`), which bypasses
 * Socket.IO's packets, emitters and turns of the event loop (decision 20).
 */
import { EventEmitter } from 'node:events';
import {
  CodecError,
  decodeControl,
  encodeControl,
  packetType,
  type SocketIoPacket,
} from '@latchkey/transport-socketio';

/** @public Socket.IO looks this class up by its name. */
export class Encoder {
  encode(packet: SocketIoPacket): string[] {
    return [encodeControl(packet)];
  }
}

/** @public Socket.IO looks this class up by its name. */
export class Decoder extends EventEmitter {
  private isGreeted = false;

  /** @throws CodecError, upon which Socket.IO closes the connection */
  add(data: unknown): void {
    if (Buffer.isBuffer(data)) {
      if (!this.isGreeted) throw new CodecError('a binary message before the handshake');
      return;
    }
    const packet = decodeControl(data, () => false);
    if (packet.type === packetType.connect) {
      // Socket.IO would create a second socket, and both would receive all messages.
      if (this.isGreeted) throw new CodecError('a second handshake');
      this.isGreeted = true;
    }
    this.emit('decoded', packet);
  }

  /** Socket.IO calls it when the connection closes; nothing is held between packets. */
  destroy(): void {}
}
