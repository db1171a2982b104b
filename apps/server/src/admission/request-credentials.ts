import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Credentials } from '@latchkey/node-service';
import { forwardedClientOf } from './forwarded-clients.js';

const subjects = new WeakMap<Socket, string | undefined>();

/** Carries the token where a proxy needs `Authorization` for itself. */
export const TOKEN_HEADER = 'x-latchkey-token';

/**
 * The credentials of an HTTP or upgrade request. Schemes other than Bearer are ignored, because they are meant for a
 * proxy.
 */
export function credentialsOf({ headers, socket }: IncomingMessage): Credentials {
  const own = headers[TOKEN_HEADER];
  return {
    token: typeof own === 'string' && own !== '' ? own : /^Bearer +(\S.*)$/i.exec(headers.authorization ?? '')?.[1],
    certificateSubject: verifiedSubject(socket),
  };
}

/**
 * The subject of a verified client certificate, in the form of RFC 4514, such as `CN=billing,O=Example`. Node has
 * already escaped commas and line ends within values.
 */
export function verifiedSubject(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || socket.destroyed) return undefined;
  const forwarded = forwardedClientOf(socket);
  if (forwarded !== undefined) return forwarded.certificateSubject;
  if (!socket.authorized) return undefined;
  if (!subjects.has(socket)) {
    // A resumed session without a certificate counts as authorized, and a certificate may have no subject.
    const { raw } = socket.getPeerCertificate();
    const subject = raw === undefined ? undefined : new X509Certificate(raw).subject;
    subjects.set(socket, subject?.split('\n').toReversed().join(','));
  }
  return subjects.get(socket);
}
