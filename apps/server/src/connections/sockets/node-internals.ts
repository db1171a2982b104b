/**
 * Everything that the server uses of Node beyond its documented API. The operator chooses the version of Node, so a missing
 * member is a warning instead of a crash. The test beside this file fails on such a version.
 */
import { Socket } from 'node:net';

/** `_parent` is the TCP socket below a TLS one. */
type SocketInternals = {
  readonly server?: { httpAllowHalfOpen?: boolean } | null;
  readonly _parent?: SocketInternals | null;
  readonly _handle?: { readonly writeQueueSize?: number } | null;
};

const missing = new Set<string>();

/** Bytes of the current write that the kernel has not taken yet. Node's own socket timeout reads the same value. */
export function writeQueueBytes(socket: Socket & SocketInternals): number {
  const handle = (socket._parent ?? socket)._handle;
  if (typeof handle?.writeQueueSize === 'number') return handle.writeQueueSize;
  // A closed socket has no handle, and neither has a stream that stands in for a socket.
  if (handle !== null && socket instanceof Socket) {
    warnOnce('writeQueueSize', 'a client that reads a large response slowly may be disconnected');
  }
  return 0;
}

/**
 * If `isWanted` says so when the client ends its side, Node ends the connection only after the pending responses. Its switch is for the whole
 * server, so it is on only while Node's own listener for this connection runs.
 */
export function keepWritableAfterEnd(socket: Socket & SocketInternals, isWanted: () => boolean): void {
  const { server } = socket;
  if (typeof server?.httpAllowHalfOpen !== 'boolean')
    return warnOnce('httpAllowHalfOpen', 'a client that ends its side of a connection may get no response');
  socket.prependListener('end', () => {
    server.httpAllowHalfOpen ||= isWanted();
    // A TLS socket would end itself.
    socket.allowHalfOpen ||= server.httpAllowHalfOpen;
  });
  socket.on('end', () => (server.httpAllowHalfOpen = false));
}

function warnOnce(member: string, consequence: string): void {
  if (missing.has(member)) return;
  missing.add(member);
  process.emitWarning(`Node ${process.version} has no ${member}: ${consequence}`, 'LatchkeyWarning');
}
