import {
  maxHeaderSize,
  STATUS_CODES,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { NARROW_LINK_BYTES_PER_SECOND } from '@latchkey/bytes';
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { MAX_BODY_BYTES } from './request-body.js';

export const MAX_STALL_MS = 10_000;
export const MAX_REQUEST_MS = 30_000;
/** A body may take one second longer for each such part that has arrived, so one that moves at 128 kbit/s finishes. */
export const BODY_BYTES_PER_SECOND = NARROW_LINK_BYTES_PER_SECOND / 8;
const CHECKS_PER_STALL = 20;
/** Time for a refused client to finish sending, and to read why. */
const LINGER_MS = 5_000;

type Refusal = readonly [status: number, body: ErrorBody];

const extraMsFor = (byteCount: number): number => (Math.min(byteCount, MAX_BODY_BYTES) / BODY_BYTES_PER_SECOND) * 1_000;

/**
 * The rule for a request body and for a large WebSocket message: it may neither pause for long, nor arrive ever more
 * slowly. Calls `onLate` once if it does.
 * @returns a function to call when the last byte has arrived
 */
export function limitArrival(
  socket: Socket,
  onLate: () => void,
  maxStallMs = MAX_STALL_MS,
  maxRequestMs = MAX_REQUEST_MS,
): () => void {
  const [startedAtMs, bytesBefore] = [performance.now(), socket.bytesRead];
  let bytesRead = bytesBefore;
  let idleChecks = 0;
  const timer = setInterval(() => {
    idleChecks = socket.bytesRead === bytesRead ? idleChecks + 1 : 0;
    bytesRead = socket.bytesRead;
    const isOverdue = performance.now() - startedAtMs > maxRequestMs + extraMsFor(bytesRead - bytesBefore);
    if (socket.destroyed) return clearInterval(timer);
    if (idleChecks < CHECKS_PER_STALL && !isOverdue) return;
    clearInterval(timer);
    onLate();
  }, maxStallMs / CHECKS_PER_STALL).unref();
  return () => clearInterval(timer);
}

/** The timeout options for `createServer`. */
export const requestTimeouts = (maxStallMs = MAX_STALL_MS, maxRequestMs = MAX_REQUEST_MS): ServerOptions => ({
  headersTimeout: maxStallMs,
  requestTimeout: maxRequestMs,
  // Node checks both only every 30 s by default.
  connectionsCheckingInterval: maxStallMs / CHECKS_PER_STALL,
});

/** The text of an error response, for a connection that Node's server no longer handles. */
export function lastResponse(status: number, body: ErrorBody): string {
  const text = JSON.stringify(body);
  return (
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n` +
    `Content-Type: application/json; charset=utf-8\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`
  );
}

/** Closes connections whose request stalls or cannot be parsed, with an error that names the cause. */
export class IncompleteRequests {
  private readonly responses = new WeakMap<Duplex, ServerResponse>();
  private readonly followed = new WeakMap<Duplex, IncomingMessage>();
  private readonly refused = new WeakSet<Duplex>();

  /** @param server made with `requestTimeouts` */
  constructor(
    server: Server,
    private readonly maxStallMs = MAX_STALL_MS,
    private readonly maxRequestMs = MAX_REQUEST_MS,
  ) {
    server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      // Node's limit is fixed. `follow` applies one that grows with the body.
      if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && this.followed.get(socket)?.complete === false) return;
      this.close(socket, this.refusalOf(error));
    });
  }

  /** Call it if `follow` may come later: an error in the bytes after the request must not pass for its response. */
  expect(response: ServerResponse): void {
    this.responses.set(response.req.socket, response);
  }

  /** Watches the request until its body has arrived. A complete request may wait for a lock for as long as it likes. */
  follow(request: IncomingMessage, response: ServerResponse): void {
    const { socket, headers } = request;
    this.expect(response);
    if (request.complete) return;
    if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined) return;
    this.followed.set(socket, request);
    const stop = limitArrival(
      socket,
      () => request.complete || this.close(socket, this.timeout()),
      this.maxStallMs,
      this.maxRequestMs,
    );
    request.once('end', stop);
  }

  private refusalOf({ code, message }: NodeJS.ErrnoException): Refusal {
    if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return this.timeout();
    if (code === 'HPE_HEADER_OVERFLOW')
      return [
        431,
        errorBody('TOO_LARGE', `headers: must not be larger than ${maxHeaderSize} bytes`, { field: 'headers' }),
      ];
    return [400, errorBody('INVALID_ARGUMENT', `malformed HTTP request: ${message}`, { field: 'request' })];
  }

  private timeout(): Refusal {
    const limits = `${this.maxStallMs} ms for the headers or a pause in the body, ${this.maxRequestMs} ms in total plus 1 s per ${BODY_BYTES_PER_SECOND} bytes`;
    return [408, errorBody('UNAVAILABLE', `timed out receiving the request (limits: ${limits})`)];
  }

  /**
   * Sends a refusal and then closes. Closing at once would lose the response: TLS has not written it yet, and unread
   * input makes the kernel reset the connection.
   */
  private close(socket: Duplex, [status, body]: Refusal): void {
    if (this.refused.has(socket)) return;
    if (!socket.writable || !this.canRespond(socket)) return void socket.destroy();
    this.refused.add(socket);
    const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.once('close', () => clearTimeout(timer));
    // Takes the input from the HTTP parser, so that the rest of the request cannot complete it.
    socket.removeAllListeners('data').on('data', () => undefined);
    socket.resume().end(lastResponse(status, body));
  }

  /** False if the client would take the refusal for the response to an earlier request, which may have been executed. */
  private canRespond(socket: Duplex): boolean {
    const latest = this.responses.get(socket);
    if (latest === undefined) return true;
    return latest.req.complete ? latest.writableFinished : !latest.headersSent;
  }
}
