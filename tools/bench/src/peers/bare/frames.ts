import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

const LENGTH_BYTES = 4;

/** The first byte of a request, which goes on with the key's length, the key and the value. */
export const PUT = 0;
export const GET = 1;

/** A message with its length in front. */
export function frameOf(parts: readonly Uint8Array[]): Buffer {
  const length = Buffer.allocUnsafe(LENGTH_BYTES);
  length.writeUInt32LE(parts.reduce((sum, part) => sum + part.length, 0));
  return Buffer.concat([length, ...parts]);
}

/** Gives each message of the socket, as a view of what was read. */
export function readFrames(socket: Socket, onFrame: (content: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.on('data', (read: Buffer) => {
    const bytes = rest.length === 0 ? read : Buffer.concat([rest, read]);
    let start = 0;
    while (bytes.length - start >= LENGTH_BYTES) {
      const end = start + LENGTH_BYTES + bytes.readUInt32LE(start);
      if (end > bytes.length) break;
      onFrame(bytes.subarray(start + LENGTH_BYTES, end));
      start = end;
    }
    rest = bytes.subarray(start);
  });
}

/** The frames of one tick leave in one system call. */
export function writeFrame(socket: Socket, frame: Buffer): void {
  if (socket.writableCorked === 0) {
    socket.cork();
    process.nextTick(() => socket.uncork());
  }
  socket.write(frame);
}

export async function connectedTo(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  await once(socket, 'connect');
  return socket;
}
