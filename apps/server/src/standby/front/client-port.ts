import { once, type EventEmitter } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { NodeSettings } from '../../settings/settings.js';
import { TCP_KEEPALIVE_DELAY_MS } from '../../transport/http/http-adapter.js';
import { SPARE_CONNECTIONS } from '../../connections/limits/connection-limit.js';

/** The first byte of a tunnel. Neither HTTP nor TLS starts with it. */
export const TUNNEL_MARK = 0x01;
/** A connection that is silent for this long is a client's, and the limits for clients apply to it. */
const FIRST_BYTE_MS = 1_000;

type Arrivals = { onClient(socket: Socket): void; onTunnel(socket: Socket): void };

/** Listens, and tells tunnels from clients by their first byte. It has no part in a connection after that. */
export class ClientPort {
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly listener: Server,
    readonly address: AddressInfo,
  ) {}

  static async open({ clientHost, clientPort, maxConnections }: NodeSettings): Promise<ClientPort> {
    const listener = createServer({
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS,
    });
    listener.maxConnections = maxConnections + SPARE_CONNECTIONS;
    await once(listener.listen(clientPort, clientHost), 'listening');
    // It listens on a port, not on a path.
    return new ClientPort(listener, listener.address() as AddressInfo);
  }

  accept(arrivals: Arrivals): void {
    this.listener.on('connection', (socket) => {
      keepWhileOpen(this.sockets, socket);
      sort(socket, arrivals);
    });
  }

  stopAccepting(): void {
    this.listener.close();
  }

  dropAll(): void {
    for (const socket of this.sockets) socket.destroy();
  }
}

export function keepWhileOpen(sockets: Set<Socket>, socket: Socket, use: EventEmitter = socket): void {
  if (socket.destroyed) return;
  sockets.add(socket);
  use.once('close', () => sockets.delete(socket));
}

function sort(socket: Socket, arrivals: Arrivals): void {
  const close = (): void => void socket.destroy();
  const cancel = (): void => clearTimeout(timer);
  const decide = (chunk: Buffer = Buffer.alloc(0)): void => {
    cancel();
    const isTunnel = chunk[0] === TUNNEL_MARK;
    socket.off('data', decide).off('end', close).off('close', cancel).pause();
    socket.unshift(isTunnel ? chunk.subarray(1) : chunk);
    if (socket.destroyed) return;
    if (isTunnel) return arrivals.onTunnel(socket);
    arrivals.onClient(socket);
    socket.resume();
  };
  const timer = setTimeout(decide, FIRST_BYTE_MS);
  socket.on('error', close).on('end', close).on('close', cancel).on('data', decide);
}
