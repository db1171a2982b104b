import { constants } from 'node:crypto';
import { STATUS_CODES, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import type { ReloadLog, TlsCredentials } from './credentials.js';

/** The first byte of every TLS connection. No HTTP method starts with it. */
const HANDSHAKE_RECORD = 0x16;
/** Time for a refused caller to read why. */
const REFUSAL_LINGER_MS = 1_000;
const NEEDS_TLS = { cause: 'plaintext', message: 'this port requires TLS; use https://' } as const;
const NEEDS_CERTIFICATE = { cause: 'certificate', message: 'this port requires a client certificate' } as const;
const UNTRUSTED = 'was not issued by a CA that this node trusts';
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet',
  INVALID_PURPOSE: 'lacks the extended key usage clientAuth',
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
};

/** `optional` also serves plaintext. `mutual` demands a certificate; the others verify one that is presented. */
export type TlsMode = 'optional' | 'required' | 'mutual';

export type TlsRefusal = {
  readonly cause: 'plaintext' | 'certificate';
  readonly message: string;
  readonly address: string;
};

type RelayedCaller = { readonly isEncrypted: boolean; readonly hasCertificate: boolean };

export type AcceptTlsOptions = {
  readonly credentials: TlsCredentials;
  readonly mode: TlsMode;
  /** For the first byte, and again for each of the two round trips that a handshake may take. */
  readonly timeoutMs: number;
  readonly log: ReloadLog;
  /** Decides when a handshake starts, since each takes milliseconds. Default: at once. */
  readonly admit?: (start: () => void) => void;
  /** For a socket from a trusted relay, which has done the handshake: how the caller reached the relay. The mode applies to that. */
  readonly relayedCallerOf?: (socket: Socket) => RelayedCaller | undefined;
  /** Returns the HTTP response that tells the caller why. */
  readonly onRefused: (refusal: TlsRefusal) => { readonly status: number; readonly body: object };
};

/**
 * Puts TLS in front of an HTTP server that does not listen yet. Unlike `https.Server`, the port can serve plaintext too
 * while a cluster migrates, and can explain a refusal.
 *
 * `connection` listeners added before this call get each accepted socket as requests see it (`request.socket`). Those added
 * later get every TCP socket. `maxConnections` counts TCP sockets, so it covers unfinished handshakes.
 */
export function acceptTls(server: Server, options: AcceptTlsOptions): void {
  const listeners = server.listeners('connection');
  const serve = (socket: Socket): void => {
    for (const listener of listeners) listener.call(server, socket);
  };
  const startHandshake = createHandshaker(options, serve);
  const { admit = (start) => start() } = options;
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const relayed = options.relayedCallerOf?.(socket);
    if (relayed !== undefined) {
      if (!relayed.isEncrypted && options.mode !== 'optional') return refuse(socket, NEEDS_TLS, options);
      if (!relayed.hasCertificate && options.mode === 'mutual') return refuse(socket, NEEDS_CERTIFICATE, options);
      return serve(socket);
    }
    peekFirstByte(socket, options.timeoutMs, (byte) => {
      if (byte === HANDSHAKE_RECORD) return admit(() => socket.destroyed || startHandshake(socket));
      if (options.mode !== 'optional') return refuse(socket, NEEDS_TLS, options);
      serve(socket);
      socket.resume();
    });
  });
  server.once('listening', () => server.once('close', options.credentials.watch(options.log)));
}

function peekFirstByte(socket: Socket, timeoutMs: number, onByte: (byte: number | undefined) => void): void {
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, timeoutMs);
  socket.on('error', close).once('end', close);
  socket.once('close', () => clearTimeout(timer));
  socket.once('data', (chunk: Buffer) => {
    clearTimeout(timer);
    socket.off('end', close).pause().unshift(chunk);
    onByte(chunk[0]);
  });
}

function createHandshaker(options: AcceptTlsOptions, serve: (socket: TLSSocket) => void): (socket: Socket) => void {
  const { credentials, mode, timeoutMs } = options;
  let { pem } = credentials;
  // No session tickets: a resumed session would skip the check of a certificate that has expired since.
  const context = (): SecureContextOptions => ({
    ...pem,
    minVersion: 'TLSv1.2',
    secureOptions: constants.SSL_OP_NO_TICKET,
  });
  const tls = createServer({
    ...context(),
    // Node's limit spans the whole handshake, which waits for the client twice if it has to repeat its hello.
    handshakeTimeout: 2 * timeoutMs,
    requestCert: pem.ca.length > 0,
    // Enforced below. Node would close the connection without a reason.
    rejectUnauthorized: false,
  });
  tls.on('tlsClientError', (_error, socket) => socket.destroy());
  tls.on('secureConnection', (socket) => {
    socket.disableRenegotiation();
    socket.on('error', () => socket.destroy());
    const message = certificateProblem(socket, mode);
    if (message === null) serve(socket);
    else refuse(socket, { cause: 'certificate', message }, options);
  });
  return (socket) => {
    if (pem !== credentials.pem) {
      pem = credentials.pem;
      tls.setSecureContext(context());
    }
    // As in `https.Server`: a caller that hangs up during the handshake frees its slot at once.
    socket.allowHalfOpen = false;
    tls.emit('connection', socket);
  };
}

function certificateProblem(socket: TLSSocket, mode: TlsMode): string | null {
  if (socket.getPeerX509Certificate() === undefined) return mode === 'mutual' ? NEEDS_CERTIFICATE.message : null;
  if (socket.authorized) return null;
  const code = String(socket.authorizationError);
  return `the client certificate ${CERTIFICATE_PROBLEMS[code] ?? 'is invalid'} (${code})`;
}

function refuse(socket: Socket, refusal: Omit<TlsRefusal, 'address'>, { onRefused }: AcceptTlsOptions): void {
  const { status, body } = onRefused({ ...refusal, address: socket.remoteAddress ?? 'unknown' });
  const text = JSON.stringify(body);
  const timer = setTimeout(() => socket.destroy(), REFUSAL_LINGER_MS);
  socket.once('close', () => clearTimeout(timer));
  // After the request has begun: some clients discard a response that arrives earlier.
  socket
    .resume()
    .once('data', () =>
      socket.end(
        `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n` +
          `Content-Type: application/json; charset=utf-8\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
      ),
    );
}
