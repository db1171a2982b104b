import { frameOptions, type FrameOptions } from '../../connections/sockets/engine-io-internals.js';

/** FIN, and the opcode of a binary message. */
const WHOLE_BINARY_MESSAGE = 0x82;
const MAX_LENGTH_IN_HEADER = 125;
const LENGTH_IN_2_BYTES = 126;
const LENGTH_IN_8_BYTES = 127;
const MAX_2_BYTES = 0xffff;

/**
 * A binary message to a client, with its WebSocket header (RFC 6455 §5.2; a server does not mask). engine.io's own `write` takes
 * one buffer, so it would need a copy of a large revision for each watch. This lets all watches share one (decision 20).
 */
export class SocketMessage {
  /** What engine.io's `write` wants beside the message. */
  readonly options: FrameOptions;

  private constructor(
    frame: readonly Buffer[],
    /**
     * The message without its shared part. engine.io sends the frame, and needs this only to tell the kind of packet.
     */
    readonly message: Buffer,
    readonly byteCount: number,
  ) {
    this.options = frameOptions(frame);
  }

  /** @param shared follows `parts`, and is not copied */
  static of(parts: readonly Uint8Array[], shared?: Buffer): SocketMessage {
    const sharedBytes = shared?.byteLength ?? 0;
    let byteCount = sharedBytes;
    for (const part of parts) byteCount += part.byteLength;
    const headerBytes = byteCount <= MAX_LENGTH_IN_HEADER ? 2 : byteCount <= MAX_2_BYTES ? 4 : 10;
    const frame = Buffer.allocUnsafe(headerBytes + byteCount - sharedBytes);
    writeHeader(frame, byteCount, headerBytes);
    let offset = headerBytes;
    for (const part of parts) {
      frame.set(part, offset);
      offset += part.byteLength;
    }
    return new SocketMessage(shared === undefined ? [frame] : [frame, shared], frame.subarray(headerBytes), byteCount);
  }
}

function writeHeader(frame: Buffer, byteCount: number, headerBytes: number): void {
  frame[0] = WHOLE_BINARY_MESSAGE;
  if (headerBytes === 2) frame[1] = byteCount;
  else if (headerBytes === 4) {
    frame[1] = LENGTH_IN_2_BYTES;
    frame.writeUInt16BE(byteCount, 2);
  } else {
    frame[1] = LENGTH_IN_8_BYTES;
    // What a node sends at once is far below 4 GiB.
    frame.writeUInt32BE(0, 2);
    frame.writeUInt32BE(byteCount, 6);
  }
}
