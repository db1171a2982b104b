import type { GatewayMetadata } from '@nestjs/websockets';
import type { ServerOptions } from 'socket.io';
import { BODY_BYTES_PER_SECOND, MAX_REQUEST_MS } from '../../connections/uploads/incomplete-requests.js';
import { MAX_BODY_BYTES } from '../../connections/uploads/request-body.js';
import { CheckingDecoder } from './checking-decoder.js';
import { JsonEncoder } from './json-encoder.js';

/** Each chunk of a polling body costs hundreds of bytes, and a sender can make one of every byte. */
export const MAX_POLLED_CHUNKS = 10_000;

/** The options of the one server that the JSON gateways share. */
export const SERVER_OPTIONS: GatewayMetadata & Pick<ServerOptions, 'maxBufferedChunks' | 'httpRequestBodyTimeout'> = {
  path: '/socket.io',
  parser: { Encoder: JsonEncoder, Decoder: CheckingDecoder },
  serveClient: false,
  httpCompression: false,
  // `HttpGate` refuses upgrades to unknown paths.
  destroyUpgrade: false,
  maxHttpBufferSize: MAX_BODY_BYTES,
  maxBufferedChunks: MAX_POLLED_CHUNKS,
  // Engine.IO's limit is fixed. `IncompleteRequests` applies one that grows with the body, and must come first.
  httpRequestBodyTimeout: 2 * (MAX_REQUEST_MS + (MAX_BODY_BYTES / BODY_BYTES_PER_SECOND) * 1_000),
  connectTimeout: 10_000,
  pingInterval: 10_000,
  pingTimeout: 10_000,
};
