/** Carries one request and its response, or one upgraded connection, through a tunnel. Both directions keep their back-pressure. */
import { request as createRequest, type ClientRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** Each connection has its own. */
const HOP_HEADER = /^(connection|keep-alive|transfer-encoding)$/i;
/** Writing it sends the headers, together with whatever else is written in this tick. */
const NOTHING = Buffer.alloc(0);

/** Sends the request on. Resolves to null if the tunnel ends before a response begins, and the outcome is then unknown. */
export function sendOn(request: IncomingMessage, tunnel: Socket, path = request.url): Promise<Answer | null> {
  // This process has answered `Expect`. HTTP/1.0 needs no `Host`.
  const { expect: _expect, host = '', ...headers } = request.headers;
  const outgoing = createRequest({
    createConnection: () => tunnel,
    method: request.method,
    path,
    setHost: false,
    headers: { host, ...headers, connection: 'keep-alive' },
  });
  // Node would add one, and an empty body is not the same as none.
  for (const name of ['content-length', 'transfer-encoding']) if (!(name in headers)) outgoing.removeHeader(name);
  if (!request.complete) outgoing.write(NOTHING);
  request.pipe(outgoing);
  return new Promise((resolve) => {
    outgoing.on('error', () => resolve(null)).on('close', () => resolve(null));
    outgoing.on('response', (incoming) => resolve({ incoming, outgoing }));
  });
}

export type Answer = { readonly incoming: IncomingMessage; readonly outgoing: ClientRequest };

export function sendBack({ incoming, outgoing }: Answer, response: ServerResponse): void {
  const { req: request } = response;
  const { socket: tunnel, statusCode = 0 } = incoming;
  for (const [name, value] of pairsOf(incoming)) if (!HOP_HEADER.test(name)) response.appendHeader(name, value);
  if (incoming.headers.connection === 'close') response.setHeader('connection', 'close');
  response.writeHead(statusCode, incoming.statusMessage).write(NOTHING);
  incoming.pipe(response, { end: false });
  // A response that was cut off must not look whole.
  incoming.on('error', () => response.destroy());
  incoming.on('end', () => {
    // It is a refusal that did not wait for the body.
    if (!outgoing.writableFinished) tunnel.destroy();
    request.unpipe(outgoing).resume();
    // To close with unread input is a reset, and a client that is still sending would lose the response.
    if (request.complete) response.end();
    else request.once('end', () => response.end());
  });
}

export function splice(request: IncomingMessage, head: Buffer, tunnel: Socket): void {
  const { socket, method, url, httpVersion } = request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`, ...pairsOf(request).map((pair) => pair.join(': '))];
  tunnel.write(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  socket.pipe(tunnel).pipe(socket);
  tunnel.once('close', () => socket.destroySoon());
}

const pairsOf = ({ rawHeaders }: IncomingMessage): (readonly [name: string, value: string])[] =>
  rawHeaders.flatMap((name, index) => (index % 2 === 0 ? [[name, rawHeaders[index + 1] ?? ''] as const] : []));
