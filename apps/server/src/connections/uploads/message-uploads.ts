import type { IncomingMessage } from 'node:http';
import type { Server, Socket } from 'socket.io';
import type { ConnectionSlot } from '@latchkey/node-service';
import {
  limitUnreadPongs,
  onWebSocket,
  partialMessageOf,
  partsOf,
  pauseInput,
  postponePingTimeout,
} from '../sockets/engine-io-internals.js';
import { limitArrival } from './incomplete-requests.js';
import { Inbox } from './inbox.js';
import { joinSmallParts } from './join-small-parts.js';
import { SMALL_UPLOAD_BYTES, type UploadLimit } from './upload-limit.js';
import type { Reservation } from './upload-pool.js';

/**
 * The SDK takes any bytes from a node as a sign of life. Its own probe is stuck behind the upload, so the node sends
 * unsolicited pongs meanwhile (RFC 6455 §5.5.3). It sends none for an upload that is stuck in the network, so that the
 * SDK tries another route.
 */
const PONG_INTERVAL_MS = 400;
/** The default of `ws` is 60, which a client can reach while a large response holds up its pongs. */
const MAX_UNREAD_PONGS = 1_024;

/** @param connection undefined once it has closed */
type SlotOf = (request: IncomingMessage, connection: Socket['conn'] | undefined) => ConnectionSlot | undefined;

/** Reserves room for each large WebSocket message until its inbox has handled it. A part of a message has no id to refuse it by, so a refusal closes the connection. */
export function limitMessageUploads(engine: Server['engine'], limit: UploadLimit, slotOf: SlotOf): void {
  onWebSocket(engine, (webSocket, request, connectionOf) => {
    const { socket } = request;
    const sender = { socket, pause: () => pauseInput(webSocket), refuse: () => webSocket.terminate() };
    let reservation: Reservation | null = null;
    let pongs: NodeJS.Timeout | undefined;
    let stopLimit: (() => void) | undefined;
    /** The bytes read since the message began. A fragment keeps its whole chunk alive, control frames included. */
    let heldBytes = 0;
    const maxBytes = engine.opts.maxHttpBufferSize ?? 0;
    limitUnreadPongs(webSocket, MAX_UNREAD_PONGS);
    const pong = (): void => {
      if (webSocket.bufferedAmount === 0) webSocket.pong();
    };
    // Both listeners come after those of the libraries, which have taken the chunk or the message by then.
    socket.on('data', ({ length }: Buffer) => {
      const { receivedBytes, totalBytes = maxBytes } = partialMessageOf(webSocket);
      heldBytes = heldBytes === 0 || receivedBytes === 0 ? receivedBytes : heldBytes + length;
      if (heldBytes > 2 * maxBytes) return webSocket.terminate();
      if (receivedBytes > 0) partsOf(webSocket).forEach(joinSmallParts);
      if (reservation !== null) return;
      if (receivedBytes === 0 || totalBytes <= SMALL_UPLOAD_BYTES || socket.destroyed) return;
      // On a narrow link, the first part alone can take too long.
      pong();
      if (heldBytes <= SMALL_UPLOAD_BYTES) return;
      stopLimit = limitArrival(socket, () => webSocket.terminate());
      reservation = limit.poolOf(slotOf(request, connectionOf())).reserve(sender, totalBytes);
      let { bytesRead } = socket;
      pongs = setInterval(() => {
        const isStuck = !webSocket.isPaused && socket.bytesRead === bytesRead;
        bytesRead = socket.bytesRead;
        if (isStuck) return;
        // Before the pong, which TLS would still be writing.
        const connection = connectionOf();
        if (connection !== undefined) postponePingTimeout(connection);
        pong();
      }, PONG_INTERVAL_MS).unref();
    });
    webSocket.on('message', () => {
      heldBytes = 0;
      if (reservation === null) return;
      const complete = reservation;
      reservation = null;
      clearInterval(pongs);
      stopLimit?.();
      complete.arrived();
      Inbox.whenEmpty(connectionOf(), () => complete.release());
    });
    socket.once('close', () => {
      clearInterval(pongs);
      reservation?.release();
    });
  });
}
