import { Inject } from '@nestjs/common';
import { WebSocketGateway, type OnGatewayConnection, type OnGatewayInit } from '@nestjs/websockets';
import type { Server, Socket } from 'socket.io';
import {
  CLIENT_EVENTS,
  CLIENT_SOCKET_PATH,
  errorBody,
  MAX_FRAME_BYTES,
  parseFrame,
  REQUESTS_EVENT,
  type NodeAnnouncement,
} from '@latchkey/contracts';
import {
  ClusterNode,
  type ClientConnection,
  type Loggers,
  type NodeService,
  type PartLogger,
} from '@latchkey/node-service';
import { eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { ClientAdmission } from '../../admission/client-admission.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { ConnectionLimit } from '../../connections/limits/connection-limit.js';
import { paceSessions } from '../../connections/sockets/paced-connections.js';
import { limitMessageUploads } from '../../connections/uploads/message-uploads.js';
import { UploadLimit } from '../../connections/uploads/upload-limit.js';
import { LOGGERS } from '../../logging/part-logger.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import * as parser from './client-packet-parser.js';
import { MAX_PARTS_AT_ONCE, readDenseFrame } from './dense-frame.js';
import { decodeFrame, DenseFrame, MalformedFrame } from './frame-decoder.js';
import { refusalOfHandshake } from './handshake.js';
import { isForeignOrigin } from '../../admission/foreign-origin.js';
import { Inbox } from '../../connections/uploads/inbox.js';
import { SocketLink } from './socket-link.js';

/** The time allowed between the upgrade and the handshake. */
const CONNECT_TIMEOUT_MS = 10_000;
/**
 * Pings only free what a vanished client holds, because the SDK probes a silent node itself. A ping costs as much as a
 * lease renewal.
 */
const PING_INTERVAL_MS = 20_000;
const PING_TIMEOUT_MS = 5_000;
const REQUESTS_TAG = CLIENT_EVENTS.indexOf(REQUESTS_EVENT);
/** No request has this id: it stands for the frame, or for the connection as a whole. */
const NO_REQUEST_ID = 0;

type Client = { readonly socket: Socket; readonly connection: ClientConnection; readonly link: SocketLink };

/**
 * The client wire. Frames are taken from the connection itself, not via message decorators: those cost a pipeline of
 * observables for each message, and guards on them do not cover the connection (FAILURE-MODES 54).
 */
@WebSocketGateway({
  path: CLIENT_SOCKET_PATH,
  parser,
  transports: ['websocket'],
  allowUpgrades: false,
  serveClient: false,
  perMessageDeflate: false,
  httpCompression: false,
  maxHttpBufferSize: MAX_FRAME_BYTES,
  connectTimeout: CONNECT_TIMEOUT_MS,
  pingInterval: PING_INTERVAL_MS,
  pingTimeout: PING_TIMEOUT_MS,
  allowRequest: (request, decide) => decide(null, !isForeignOrigin(request)),
})
export class ClientGateway implements OnGatewayInit, OnGatewayConnection {
  /** Nest sets it before `afterInit`. */
  @Inject(UploadLimit) private readonly uploads!: UploadLimit;
  private readonly connections = new Map<ClientConnection, SocketLink>();
  private readonly logger: PartLogger;
  private server: Server | null = null;
  private latestAnnouncement: NodeAnnouncement | null = null;

  constructor(
    @Inject(NODE_SERVICE) private readonly service: NodeService,
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(ClusterNode) private readonly node: ClusterNode,
    @Inject(ConnectionLimit) private readonly limit: ConnectionLimit,
    @Inject(ClientAdmission) private readonly admission: ClientAdmission,
    @Inject(LOGGERS) loggers: Loggers,
  ) {
    this.logger = loggers.part('gateway');
    const announce = (leaderId: string | null): void => {
      this.latestAnnouncement = this.announcement(leaderId);
      void eventLoopScheduler.share(this.announceToAll(this.latestAnnouncement));
    };
    node.onServingLeaderChanged(announce);
    onHistoryAssigned(node.state, () => announce(node.servingLeaderId));
  }

  get connectionCount(): number {
    return this.connections.size;
  }

  /** The bytes that were sent to clients and not read by them yet. */
  get unsentBytes(): number {
    let sum = 0;
    for (const link of this.connections.values()) sum += link.unsentBytes;
    return sum;
  }

  afterInit(server: Server): void {
    this.server = server;
    paceSessions(server);
    limitMessageUploads(server.engine, this.uploads, ({ socket }) => this.admission.slotOf(socket));
    server.use((socket, next) => {
      const refusal = this.limit.admit(socket.request.socket) ?? refusalOfHandshake(socket.handshake.auth);
      if (refusal === null) return next();
      next(Object.assign(new Error(refusal.message), { data: refusal }));
    });
    server.use((socket, proceed) => void this.admission.handshake(socket).then(proceed));
    server.engine.on('connection_error', (error: { message: string }) =>
      this.logger.debug('a connection was refused', { reason: error.message }),
    );
  }

  handleConnection(socket: Socket): void {
    const link = new SocketLink(socket, () => this.service.watchHub.writable());
    const { principal, slot } = this.admission.clientOf(socket);
    const connection = this.service.connect(link, principal, slot);
    this.connections.set(connection, link);
    link.announce(this.announcement(this.node.servingLeaderId));
    const client = { socket, connection, link };
    const inbox = new Inbox<Buffer>(socket.conn, (message) => this.receive(client, message));
    link.onMessage((message) => inbox.push(message));
    socket.on('disconnect', () => {
      this.connections.delete(connection);
      connection.close();
    });
    // An `error` event without a listener would end the process.
    socket.on('error', (error: Error) => this.logger.debug('client socket', { error: error.message }));
  }

  /** Disconnects all clients, which continue at another node. */
  disconnectAll(): void {
    this.server?.disconnectSockets(true);
    this.connections.clear();
  }

  /**
   * Announces to all clients in steps, because a new leader has heartbeats to send. A later announcement supersedes
   * this one.
   */
  private *announceToAll(announcement: NodeAnnouncement): Steps {
    for (const link of [...this.connections.values()]) {
      if (announcement !== this.latestAnnouncement) return;
      link.announce(announcement);
      yield;
    }
  }

  private announcement(knownLeaderId: string | null): NodeAnnouncement {
    const { nodeId } = this.settings;
    const { reader: preview } = this.service.early;
    // Clients leave a node without a leader.
    const leaderId = preview === null ? knownLeaderId : nodeId;
    const { historyId } = preview ?? this.node.state.reader;
    if (historyId === null) return [nodeId, leaderId];
    const lineage = this.settings.lineage?.() ?? null;
    return lineage === null ? [nodeId, leaderId, historyId] : [nodeId, leaderId, historyId, lineage];
  }

  /** Returns steps for a frame that is too dense to read at once. */
  private receive(client: Client, message: Buffer): Steps | undefined {
    if (!client.socket.connected) return undefined;
    const frame = this.frameOf(message);
    if (frame === null) return this.receiveDense(client, message);
    if (typeof frame === 'object') client.connection.receive(frame);
    else this.refuse(client, frame);
    return undefined;
  }

  private *receiveDense(client: Client, message: Buffer): Steps {
    try {
      const problem = yield* readDenseFrame(message.subarray(1), this.settings, (frame) => {
        if (client.socket.connected) client.connection.receive(frame);
      });
      if (problem !== null) this.refuse(client, problem);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.refuse(client, error.message);
    }
  }

  private refuse({ socket, link }: Client, problem: string): void {
    link.sendResponses([
      [NO_REQUEST_ID, 0, errorBody('INVALID_ARGUMENT', `malformed frame: ${problem}`, { field: 'frame' })],
    ]);
    this.logger.debug('malformed frame', { reason: problem });
    socket.disconnect(true);
  }

  /** The frame, what is wrong with it, or null if it is dense. */
  private frameOf(message: Buffer): ReturnType<typeof parseFrame> | null {
    if (message[0] !== REQUESTS_TAG) return 'must be a frame of requests';
    if (message.byteLength > MAX_FRAME_BYTES) return `larger than ${MAX_FRAME_BYTES} bytes`;
    try {
      return parseFrame(decodeFrame(message.subarray(1), MAX_PARTS_AT_ONCE));
    } catch (error) {
      if (error instanceof DenseFrame) return null;
      if (error instanceof MalformedFrame) return error.message;
      throw error;
    }
  }
}

/** Clients may connect before the node has applied the entry, or installed the snapshot, that carries the history id. */
function onHistoryAssigned(state: ClusterNode['state'], listener: () => void): void {
  let isAssigned = false;
  const check = (): void => {
    if (isAssigned || state.reader.historyId === null) return;
    isAssigned = true;
    listener();
  };
  check();
  state.onApply(check);
  state.onReplaced(check);
}
