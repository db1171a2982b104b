import type { IncomingMessage } from 'node:http';
import type { INestApplication } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { Encoder } from 'socket.io-parser';
import { MAX_BODY_BYTES } from '../http/checked-body.js';
import { OriginPolicy } from '../origins/origin-policy.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { CheckingDecoder } from './checking-decoder.js';

// Nest pins its own copy of Socket.IO, whose types differ from ours.
type Server = ReturnType<IoAdapter['createIOServer']>;
type ServerOptions = NonNullable<Parameters<IoAdapter['createIOServer']>[1]>;

export const SOCKET_API_PATH = '/socket.io';

const CONNECT_TIMEOUT_MS = 10_000;
const PING_INTERVAL_MS = 10_000;
const PING_TIMEOUT_MS = 10_000;
/** Accepted beyond the connection limit, so that the handshake can tell clients why they are refused. */
const SPARE_SESSIONS = 256;

/** Gives the server of the JSON API its options, some of which depend on the node's settings. */
export class SocketApiAdapter extends IoAdapter {
  constructor(private readonly app: INestApplication) {
    super(app);
  }

  override createIOServer(port: number, options?: ServerOptions): Server {
    if (options?.path !== SOCKET_API_PATH) return super.createIOServer(port, options);
    const { cors } = this.app.get(OriginPolicy);
    const server: Server = super.createIOServer(port, {
      ...options,
      ...(cors === undefined ? {} : { cors }),
      parser: { Encoder, Decoder: CheckingDecoder },
      serveClient: false,
      httpCompression: false,
      // The server of the SDK's wire already closes upgrades to unknown paths.
      destroyUpgrade: false,
      maxHttpBufferSize: MAX_BODY_BYTES,
      connectTimeout: CONNECT_TIMEOUT_MS,
      pingInterval: PING_INTERVAL_MS,
      pingTimeout: PING_TIMEOUT_MS,
      allowRequest: (request, decide) => {
        const refusal = this.refusalOf(request, server);
        decide(refusal, refusal === null);
      },
    });
    return server;
  }

  private refusalOf({ url = '' }: IncomingMessage, server: Server): string | null {
    // Any page can load a script, and the request names no origin.
    if (new URL(url, 'http://localhost').searchParams.has('j')) return 'JSONP polling is not supported';
    const { maxConnections } = this.app.get<NodeSettings>(SETTINGS);
    return server.engine.clientsCount < maxConnections + SPARE_SESSIONS
      ? null
      : 'this node is at its limit of connections (LATCHKEY_MAX_CONNECTIONS)';
  }
}
