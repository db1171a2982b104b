/**
 * Everything that the server uses of engine.io, and of `ws` below it, beyond their documented APIs. The test beside this file runs each function
 * against the installed version.
 */
import type { IncomingMessage } from 'node:http';
import type { Server, Socket } from 'socket.io';

type Connection = Socket['conn'];
export type WebSocket = {
  readonly bufferedAmount: number;
  readonly isPaused: boolean;
  pause(): void;
  resume(): void;
  terminate(): void;
  pong(): void;
  on(event: 'message', listener: () => void): void;
};
type Receiver = Readonly<
  Record<(typeof RECEIVER_FIELDS)[number], number> & Record<(typeof PART_LISTS)[number], Buffer[]>
>;
type Pinging = { readonly pingTimeoutTimer?: NodeJS.Timeout | null; sendPacket(type: 'ping'): void };
type Engine = {
  readonly clients: Readonly<Record<string, Connection | undefined>>;
  createTransport(
    name: string,
    request: IncomingMessage & { readonly _query: { readonly sid?: string } },
  ): Connection['transport'];
};

const RECEIVER_FIELDS = ['_bufferedBytes', '_messageLength', '_totalPayloadLength', '_fragmented'] as const;
const PART_LISTS = ['_buffers', '_fragments'] as const;
const pauseCounts = new WeakMap<WebSocket, number>();

/** The options of a `write` that sends a ready-made WebSocket frame. */
export type FrameOptions = { readonly compress: false; readonly wsPreEncodedFrame: readonly Buffer[] };

/** With these options, engine.io sends the parts of `frame` as they are, in place of the message. */
export const frameOptions = (frame: readonly Buffer[]): FrameOptions => ({ compress: false, wsPreEncodedFrame: frame });

/**
 * The `ws` socket below a connection, or null while the connection polls.
 * @throws if engine.io hides it, because the limits on slow and flooding clients depend on it
 */
export function webSocketOf({ transport }: Pick<Connection, 'transport'>): WebSocket | null {
  if (transport.name === 'polling') return null;
  const socket: Partial<WebSocket> | undefined = Reflect.get(transport, 'socket');
  if (!isWebSocket(socket)) throw changed('transport.socket');
  return socket;
}

/**
 * Calls `listener` with each new WebSocket before its first message, also with one that only offers to upgrade a polling connection.
 * @throws if engine.io or `ws` hides what `partialMessageOf` needs
 */
export function onWebSocket(
  server: Server['engine'],
  listener: (webSocket: WebSocket, request: IncomingMessage, connectionOf: () => Connection | undefined) => void,
): void {
  // Both members are protected.
  const engine = server as unknown as Engine;
  const create = engine.createTransport.bind(engine);
  engine.createTransport = (name, request) => {
    const transport = create(name, request);
    const webSocket = webSocketOf({ transport });
    if (webSocket === null) return transport;
    const receiver = receiverOf(webSocket);
    if (
      RECEIVER_FIELDS.some((field) => typeof receiver?.[field] !== 'number') ||
      !partsOf(webSocket).every(Array.isArray)
    )
      throw changed('the receiver of ws');
    const { sid } = request._query;
    listener(webSocket, request, () => engine.clients[sid ?? transport.sid]);
    return transport;
  };
}

/** How much `ws` holds of the message that is arriving. The total of a fragmented message is unknown. */
export function partialMessageOf(webSocket: WebSocket): { receivedBytes: number; totalBytes: number | undefined } {
  const receiver = receiverOf(webSocket);
  return {
    receivedBytes: receiver._bufferedBytes + receiver._messageLength,
    totalBytes: receiver._fragmented === 0 ? receiver._totalPayloadLength : undefined,
  };
}

/** The lists in which `ws` keeps the parts of the message that is arriving. Neighbours in a list may be joined. */
export const partsOf = (webSocket: WebSocket): Buffer[][] => PART_LISTS.map((list) => receiverOf(webSocket)[list]);

/**
 * Makes `ws` close the connection at a ping while `count` pongs are unwritten. engine.io does not pass that option on.
 * @throws if `ws` has no such limit
 */
export function limitUnreadPongs(webSocket: WebSocket, count: number): void {
  if (!('_maxPendingAutoPongs' in webSocket)) throw changed('the limit of ws on pongs');
  webSocket._maxPendingAutoPongs = count;
}

/** Stops reading until every caller has called the function that it got. */
export function pauseInput(webSocket: WebSocket): () => void {
  pauseCounts.set(webSocket, (pauseCounts.get(webSocket) ?? 0) + 1);
  webSocket.pause();
  return () => {
    const count = (pauseCounts.get(webSocket) ?? 1) - 1;
    pauseCounts.set(webSocket, count);
    if (count === 0) webSocket.resume();
  };
}

/**
 * Call while the client's pong may be stuck behind its upload. Postpones the ping timeout at both ends: the client's
 * starts again only with a new ping.
 */
export function postponePingTimeout(connection: Connection): void {
  // Both members are private.
  const pinging = connection as unknown as Pinging;
  if (pinging.pingTimeoutTimer === null || pinging.pingTimeoutTimer === undefined) return;
  if (connection.readyState !== 'open') return;
  pinging.pingTimeoutTimer.refresh();
  // Pings for a client that does not read would pile up.
  if (bufferedBytesOf(connection) === 0) pinging.sendPacket('ping');
}

/** Bytes that engine.io has passed on and the kernel has not taken yet. */
export const bufferedBytesOf = (connection: Connection): number => webSocketOf(connection)?.bufferedAmount ?? 0;

/** Calls `listener` whenever the kernel has taken a batch of packets. The connection's own `drain` comes before that. */
export function onWritten({ transport }: Connection, listener: () => void): void {
  transport.on('drain', listener);
}

/**
 * Diverts a connection's packets from Socket.IO to `listener`, and returns the function that passes one on to Socket.IO.
 * @throws if Socket.IO has not subscribed
 */
export function divertInput(
  connection: Connection,
  listener: (packet: string | Buffer | undefined) => void,
): (packet: unknown) => void {
  const [decode, ...others] = connection.listeners('data');
  if (decode === undefined || others.length > 0) throw changed('the listeners of "data"');
  connection.removeAllListeners('data').on('data', listener);
  return (packet) => decode(packet);
}

const receiverOf = (webSocket: WebSocket): Receiver => Reflect.get(webSocket, '_receiver');

const isWebSocket = (socket: Partial<WebSocket> | undefined): socket is WebSocket =>
  typeof socket?.bufferedAmount === 'number';

const changed = (what: string): Error => new Error(`unsupported version of engine.io: ${what} changed`);
