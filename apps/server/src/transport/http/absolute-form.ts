import type { IncomingMessage } from 'node:http';

/** Matches a request target in absolute form. `URL` would resolve the `..` in a name and change its escapes. */
const ABSOLUTE_FORM = /^(?:http|ws)s?:\/\/(?:[^/?#]*@)?([^/?#]*)\/?(.*)$/is;

/** Rewrites `GET http://host/path`, as sent to a forward proxy, to `GET /path`. Its host replaces `Host` (RFC 9112 §3.2.2). */
export function toOriginForm(request: IncomingMessage): void {
  const { url = '/' } = request;
  const match = url.startsWith('/') ? null : ABSOLUTE_FORM.exec(url);
  if (match === null) return;
  const [, host = '', rest = ''] = match;
  request.url = `/${rest}`;
  request.headers.host = host;
}
