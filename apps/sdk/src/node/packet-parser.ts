/**
 * The parser for Socket.IO's `parser` option. Socket.IO only opens and closes a connection. The messages in between are
 * binary, and are read and written at the engine.io level (`socket-connector.ts`).
 */
import { EventEmitter } from 'node:events';

/** A packet as Socket.IO passes it to a parser and receives it from one. */
type SocketIoPacket = { readonly type: number; readonly nsp: string; readonly data?: unknown };

/** @public Socket.IO looks this class up by its name. */
export class Encoder {
  encode({ type, data }: SocketIoPacket): string[] {
    return [`${type}${data === undefined ? '' : JSON.stringify(data)}`];
  }
}

/** @public Socket.IO looks this class up by its name. */
export class Decoder extends EventEmitter {
  /** Decodes a packet. Text that is not a Socket.IO packet throws, which closes the connection. */
  add(message: string | Buffer): void {
    if (typeof message !== 'string') return;
    const json = message.slice(1);
    const packet = { type: Number(message[0]), nsp: '/' };
    this.emit('decoded', json === '' ? packet : { ...packet, data: JSON.parse(json) as unknown });
  }

  /** Socket.IO calls it when the connection closes; nothing is held between packets. */
  destroy(): void {}
}
