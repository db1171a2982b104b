// A transport plug-in: one TLS connection per pair of nodes, authenticated by a pre-shared key derived from the peer secret.
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect, createServer, type Server } from 'node:tls';
import { deserialize, serialize } from 'node:v8';
import type {
  NodeId,
  PeerAddress,
  PeerMessage,
  PeerTransport,
  PeerTransportHandlers,
  TransportContext,
} from 'latchkey/replica';

/** The only cipher offered needs the key, so no certificate can stand in for it. */
const CIPHER = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' } as const;
const HEADER_BYTES = 4;
const MAX_QUEUED_BYTES = 32 * 1024 * 1024;
const KEEP_ALIVE_MS = 5_000;

type Context = Omit<TransportContext, 'logger'>;

export function createTransport(context: Context): PeerTransport {
  const { redialMs = 100 } = context.options;
  if (typeof redialMs !== 'number') throw new Error('the option "redialMs" must be a number');
  if (context.secret === '') throw new Error('this transport needs a peer secret');
  return new TlsTransport(context, redialMs);
}

class TlsTransport implements PeerTransport {
  readonly #key: Buffer;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #dialed = new Set<NodeId>();
  readonly #links = new Map<NodeId, Socket>();
  #peers: ReadonlyMap<NodeId, string | undefined>;
  #handlers?: PeerTransportHandlers;
  #redial?: NodeJS.Timeout;

  constructor(
    private readonly context: Context,
    private readonly redialMs: number,
  ) {
    this.#peers = context.peers;
    this.#key = createHmac('sha256', context.secret).update(context.clusterId).digest();
    this.#server = createServer({ ...CIPHER, pskCallback: () => this.#key }, (socket) => this.#serve(socket, false));
  }

  async start(handlers: PeerTransportHandlers): Promise<void> {
    this.#handlers = handlers;
    await once(this.#server.listen(this.context.listenPort, this.context.listenHost), 'listening');
    this.#redial = setInterval(() => this.#dial(), this.redialMs);
  }

  send(to: NodeId, message: PeerMessage): void {
    const socket = this.#links.get(to);
    // Raft repeats what is lost, so messages for an absent or slow peer are dropped.
    if (socket !== undefined && socket.writableLength < MAX_QUEUED_BYTES) writeFrame(socket, message);
  }

  /** `send` does not batch. */
  flush(): void {}

  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = new Map(peers.map(({ id, address }) => [id, address ?? this.context.peers.get(id)]));
    for (const id of this.#links.keys()) if (!this.#peers.has(id)) this.#drop(id);
  }

  async close(): Promise<void> {
    this.#handlers = undefined;
    clearInterval(this.#redial);
    this.#server.close();
    this.#links.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Of two nodes, the one with the lower id dials. */
  #dial(): void {
    const { nodeId } = this.context;
    for (const [id, address] of this.#peers) {
      if (id <= nodeId || address === undefined || this.#dialed.has(id)) continue;
      const { hostname, port } = new URL(address);
      const socket = connect(Number(port), hostname, {
        ...CIPHER,
        pskCallback: () => ({ psk: this.#key, identity: nodeId }),
        checkServerIdentity: () => undefined,
      });
      this.#dialed.add(id);
      socket.on('close', () => this.#dialed.delete(id));
      this.#serve(socket, true);
      writeFrame(socket, nodeId);
    }
  }

  /** The first frame in each direction is the sender's id; the rest are messages. */
  #serve(socket: Socket, isDialer: boolean): void {
    let peer: NodeId | undefined;
    this.#sockets.add(socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#sockets.delete(socket);
      if (peer !== undefined && this.#links.get(peer) === socket) this.#drop(peer);
    });
    readFrames(socket, (frame) => {
      if (peer !== undefined) return this.#handlers?.onMessage(peer, frame as PeerMessage);
      peer = frame as NodeId;
      if (this.#handlers === undefined || !this.#peers.has(peer)) return void socket.destroy();
      if (!isDialer) writeFrame(socket, this.context.nodeId);
      this.#drop(peer);
      this.#links.set(peer, socket);
      this.#handlers.onPeerUp(peer);
    });
  }

  #drop(peer: NodeId): void {
    this.#links.get(peer)?.destroy();
    if (this.#links.delete(peer)) this.#handlers?.onPeerDown(peer);
  }
}

function writeFrame(socket: Socket, value: NodeId | PeerMessage): void {
  const frame = Buffer.concat([Buffer.alloc(HEADER_BYTES), serialize(value)]);
  frame.writeUInt32BE(frame.length - HEADER_BYTES);
  socket.write(frame);
}

function readFrames(socket: Socket, onFrame: (value: unknown) => void): void {
  let bodyBytes: number | null = null;
  socket.on('readable', () => {
    while (!socket.destroyed) {
      const wanted: number = bodyBytes ?? HEADER_BYTES;
      const bytes: Buffer | null = socket.read(wanted);
      // A stream that has ended returns what is left, even if that is less.
      if (bytes === null || bytes.length < wanted) return;
      if (bodyBytes !== null) onFrame(deserialize(bytes));
      bodyBytes = bodyBytes === null ? bytes.readUInt32BE() : null;
    }
  });
}
