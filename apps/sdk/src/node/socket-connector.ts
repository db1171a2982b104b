import type { IncomingMessage } from 'node:http';
import {
  CLIENT_EVENTS,
  CLIENT_SOCKET_PATH,
  NODE_EVENT,
  PROTOCOL_VERSION,
  REQUESTS_EVENT,
  RESPONSES_EVENT,
  WATCH_EVENT,
  type ClientHandshake,
  type ErrorBody,
  type NodeAnnouncement,
  type RequestFrame,
  type ResponseFrame,
  type WatchFrame,
} from '@latchkey/contracts';
import { SEE_ENDPOINTS } from '@latchkey/text';
import { ConnectSteps, MAX_ATTEMPT_MS } from '@latchkey/network';
import { Packr } from 'msgpackr';
import { NodeWebSocket, io, type Socket } from 'socket.io-client';
import { inBackground } from '../waiting/background.js';
import { hangUpHint, tlsFailure } from '../credentials/tls-failure.js';
import type { Connection, ConnectionEnd, ConnectionListener, Connector } from '../ports/connector.js';
import { readJsonBody } from './json-body.js';
import { nodeClock } from './node-clock.js';
import * as parser from './packet-parser.js';

/** A message begins with one byte: the index of its event in `CLIENT_EVENTS`. */
const TAG_BYTES = 1;
/**
 * How long to wait for the node to close the connection. A hung node never does, and the connection would keep this
 * process alive for 30 s.
 */
const CLOSE_TIMEOUT_MS = 1_000;

/**
 * Opens connections over Socket.IO, with websockets only. Socket.IO's reconnection and offline buffer are off, because
 * the client handles both. Messages are read and written one level below, in engine.io, which saves each of them
 * Socket.IO's packets, emitters and a trip through the microtask queue.
 */
export function createSocketConnector(clientName?: string): Connector {
  // Requests are plain data (`requestSize`), in which `toJSON` is a field like any other.
  const packr = new Packr({ useRecords: false, useToJSON: false });
  const auth: ClientHandshake = {
    protocolVersion: PROTOCOL_VERSION,
    ...(clientName === undefined ? {} : { clientName }),
  };
  return {
    open: (endpoint, listener, { token, tls } = {}) => {
      // Socket.IO would take a path in the URL for a namespace.
      const { origin, pathname } = new URL(endpoint);
      const socket = io(origin, {
        path: pathname.replace(/\/$/, '') + CLIENT_SOCKET_PATH,
        useNativeTimers: true,
        parser,
        transports: [ClientWebSocket],
        reconnection: false,
        // The caller ends an attempt sooner.
        timeout: 2 * MAX_ATTEMPT_MS,
        forceNew: true,
        autoConnect: false,
        auth,
        ...tls,
        ...(token === undefined ? {} : { extraHeaders: { authorization: `Bearer ${token}` } }),
      });
      // HTTP instrumentation would add each reconnect to the trace of whichever call noticed the failure.
      return inBackground(() => new SocketConnection(socket, listener, packr, endpoint));
    },
  };
}

/** The HTTP client of Bun 1.3 reports no upgrade, so the bundled `ws` never opens there. Bun has a `ws` of its own. */
const BunWebSocket: (new (uri: string, protocols: unknown, options: object) => unknown) | undefined =
  /^1\.[0-3]\./.test(process.versions['bun'] ?? '') ? Object(process.getBuiltinModule('ws')).WebSocket : undefined;

class ClientWebSocket extends NodeWebSocket {
  steps: ConnectSteps | null = null;
  #wire: IncomingMessage['socket'] | null = null;

  get receivedBytes(): number {
    return this.#wire?.bytesRead ?? 0;
  }

  unref(): void {
    this.#wire?.unref();
  }

  takePing(): void {
    this.onPacket({ type: 'ping' });
  }

  override createSocket(uri: string, protocols: string | string[] | undefined, options: object): unknown {
    if (BunWebSocket !== undefined) return new BunWebSocket(uri, protocols, { ...options, tls: options });
    // The token leaves before the node has named its cluster, so only a certificate can vouch for a remembered address.
    const sendsPlainToken = this.opts.secure !== true && this.opts.extraHeaders?.['authorization'] !== undefined;
    this.steps = new ConnectSteps(uri, !sendsPlainToken);
    const webSocket = super.createSocket(uri, protocols, { ...options, ...this.steps.webSocketOptions });
    webSocket.on('upgrade', ({ socket }: IncomingMessage) => (this.#wire = socket));
    // A node refuses plain HTTP on a TLS port, and a bad client certificate, with an error body that `ws` would discard.
    webSocket.on('unexpected-response', (_request: unknown, response: IncomingMessage) => {
      void readRefusal(response).then((refusal) =>
        this.onError('websocket error', { message: `Unexpected server response: ${response.statusCode}`, refusal }),
      );
    });
    return webSocket;
  }

  /**
   * A ping can wait behind a large response until both ends time out. So after half an interval, any bytes count as that
   * ping. The node takes the pong although it has not asked, and starts its interval again.
   */
  takeBytesForPings(pingIntervalMs: number): void {
    let pingedAtMs = nodeClock.nowMs();
    this.on('packet', ({ type }) => {
      if (type === 'ping') pingedAtMs = nodeClock.nowMs();
    });
    this.#wire?.on('data', () => {
      if (nodeClock.nowMs() - pingedAtMs >= pingIntervalMs / 2) this.takePing();
    });
  }

  /**
   * Destroys the socket if the node does not close it in time. The `closeTimeout` option of `ws` would do this, but
   * older versions lack it and fake timers stop it.
   */
  override doClose(): void {
    super.doClose();
    const wire = this.#wire;
    if (wire === null || wire.destroyed) return;
    const timer = nodeClock.setTimer(CLOSE_TIMEOUT_MS, () => wire.destroy());
    wire.once('close', () => timer.cancel());
  }
}

class SocketConnection implements Connection {
  /**
   * The messages that arrived before Socket.IO reported the connection as open, which it does a moment late. Null
   * afterwards.
   */
  #early: Buffer[] | null = [];
  #isOver = false;
  #keepsAlive = true;

  constructor(
    private readonly socket: Socket,
    private readonly listener: ConnectionListener,
    private readonly packr: Packr,
    endpoint: string,
  ) {
    socket.on('connect', () => this.#opened());
    socket.on('connect_error', (failure) => {
      const { message, error } = describe(endpoint, failure);
      this.#end(message, error);
    });
    socket.on('disconnect', (reason) => this.#end(reason, null));
    socket.connect();
    const { engine } = socket.io;
    engine.once('handshake', ({ pingInterval }) => this.#transport?.takeBytesForPings(pingInterval));
    engine.on('message', (message: string | Buffer) => {
      // Text messages belong to Socket.IO itself.
      if (typeof message === 'string') return;
      if (this.#early === null) this.#hear(message);
      else this.#early.push(message);
    });
  }

  get receivedBytes(): number {
    return this.#transport?.receivedBytes ?? 0;
  }

  get progress(): string | undefined {
    return this.#transport?.steps?.describe();
  }

  get confirmation(): Promise<boolean> | undefined {
    return this.#transport?.steps?.confirmation;
  }

  get #transport(): ClientWebSocket | null {
    const { transport } = this.socket.io.engine;
    return transport instanceof ClientWebSocket ? transport : null;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  unref(): void {
    this.#keepsAlive = false;
    if (this.#isOver || this.#early !== null) return;
    this.#transport?.unref();
    // engine.io applies the option to its timer at the next ping. The node takes a pong that it has not asked for.
    Object(this.socket.io.engine).opts.autoUnref = true;
    this.#transport?.takePing();
  }

  send(frame: RequestFrame): void {
    if (this.#isOver || !this.socket.connected) return;
    this.socket.io.engine.write(messageOf(REQUESTS_EVENT, this.packr.pack(frame)));
  }

  close(): void {
    this.#isOver = true;
    const isOpening = this.socket.io.engine.readyState === 'opening';
    this.socket.disconnect();
    // engine.io leaves a connection open until its handshake, which a frozen process never sends.
    if (isOpening) this.#transport?.close();
  }

  #opened(): void {
    const messages = this.#early ?? [];
    this.#early = null;
    if (!this.#keepsAlive) this.unref();
    this.listener.opened();
    for (const message of messages) this.#hear(message);
  }

  #hear(message: Buffer): void {
    if (this.#isOver) return;
    let document: unknown;
    try {
      document = this.packr.unpack(message.subarray(TAG_BYTES));
    } catch (error) {
      this.#end(`invalid MessagePack from the node: ${String(error)}`, null);
      return;
    }
    tell(this.listener, CLIENT_EVENTS[message[0] ?? CLIENT_EVENTS.length], document);
  }

  #end(message: string, error: ErrorBody | null): void {
    if (this.#isOver) return;
    this.close();
    this.listener.closed({ message, error });
  }
}

type ClientEvent = (typeof CLIENT_EVENTS)[number];

function messageOf(event: ClientEvent, document: Uint8Array): Buffer {
  const message = Buffer.allocUnsafe(TAG_BYTES + document.byteLength);
  message[0] = CLIENT_EVENTS.indexOf(event);
  message.set(document, TAG_BYTES);
  return message;
}

/** Passes a message to the listener. The casts are safe, because only a Latchkey node speaks this protocol version. */
function tell(listener: ConnectionListener, event: ClientEvent | undefined, document: unknown): void {
  if (event === RESPONSES_EVENT) listener.responses(document as ResponseFrame);
  else if (event === WATCH_EVENT) listener.watch(document as WatchFrame);
  else if (event === NODE_EVENT) listener.announced(document as NodeAnnouncement);
}

/** Describes a failed connection. Socket.IO says only "websocket error", and the system's error is nested inside it. */
function describe(endpoint: string, error: Error & { description?: unknown; data?: unknown }): ConnectionEnd {
  const { message: detail, error: cause, refusal } = Object(error.description);
  const body = errorBodyOrNull(refusal);
  if (body !== null) return { message: body.message, error: body };
  const problem = tlsFailure(cause);
  if (problem === null)
    return { message: `${detail || error.message}${hangUpHint(endpoint, cause)}`, error: errorBodyOrNull(error.data) };
  const [message, details] = [
    `TLS connection failed: ${SEE_ENDPOINTS}`,
    { reason: 'tls', endpoints: `${endpoint}: ${problem}` },
  ];
  return { message: problem, error: { code: 'UNAVAILABLE', message, retry: 'never', details } };
}

async function readRefusal(response: IncomingMessage): Promise<unknown> {
  const body = Object(await readJsonBody(response));
  // A proxy's JSON may have a code, too.
  return typeof body.retry === 'string' && typeof body.details === 'object' && body.details !== null ? body : null;
}

function errorBodyOrNull(data: unknown): ErrorBody | null {
  if (typeof data !== 'object' || data === null || !('code' in data) || typeof data.code !== 'string') return null;
  // A refusal by a node's own handshake check carries a whole error body.
  return data as ErrorBody;
}
