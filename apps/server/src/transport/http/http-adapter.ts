import { createServer, maxHeaderSize, type IncomingMessage, type Server } from 'node:http';
import { parse } from 'node:querystring';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { wireError } from '@latchkey/node-service';
import { NO_SUCH_ROUTE, sendError } from './error.filter.js';
import { sendJson } from './json-response.js';
import { requestTimeouts } from '../../connections/uploads/incomplete-requests.js';
import { decodeEscapes } from './name-routing.js';
import { readBody } from '../../connections/uploads/request-body.js';

/** Longer than the 60 s after which common proxies drop an idle connection, so that the proxy closes it first. */
export const KEEP_ALIVE_TIMEOUT_MS = 65_000;
/**
 * The delay before TCP probes. A wait for a lock sends nothing, so probes keep it in the tables of load balancers and
 * NAT, and find a client that is gone.
 */
export const TCP_KEEPALIVE_DELAY_MS = 30_000;

export function createClientServer(): Server {
  const server = createServer({
    ...requestTimeouts(),
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
    keepAlive: true,
    keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS,
    // By default, Socket.IO's listener would get every offer of an upgrade, and not respond. Java's HTTP client offers `h2c`.
    shouldUpgradeCallback: ({ headers }) => /^websocket$/i.test(headers.upgrade ?? ''),
  });
  // By default Node drops the headers after the first 1,000, even a precondition or the length of the body. Their size is limited.
  server.maxHeadersCount = 0;
  return server;
}

/** Fastify, set up for the rules of docs/reference/http.md. Its server hands requests to `HttpGate`, which passes them on. */
export class HttpAdapter extends FastifyAdapter {
  constructor() {
    super({
      serverFactory: createClientServer,
      rewriteUrl: protectEscapes,
      routerOptions: {
        caseSensitive: false,
        ignoreTrailingSlash: true,
        // Names have their own limits, with errors that say so. An escaped byte is three characters.
        maxParamLength: 3 * maxHeaderSize,
        querystringParser: (query) => parse(query),
      },
      frameworkErrors: (_error: Error, _request: FastifyRequest, reply: FastifyReply) =>
        sendError(reply.raw, NO_SUCH_ROUTE),
      // `IncompleteRequests` responds to these.
      clientErrorHandler: () => undefined,
      // A stopping node responds to the requests in flight, and then closes the connections itself.
      return503OnClosing: false,
      forceCloseConnections: false,
      // Naming compilers keeps Fastify from loading its own, which the bundle leaves out.
      schemaController: { compilersFactory: { buildValidator: refuseSchemas, buildSerializer: refuseSchemas } },
      skipMiddie: true,
    });
    const fastify = this.getInstance();
    // Fastify's parsers go by method and content type. Here every body is JSON: curl's default type is that of a form.
    for (const method of fastify.supportedMethods) fastify.addHttpMethod(method, { overrideExisting: true });
    fastify.addHook('preValidation', readBody);
    fastify.addHook('preValidation', decodeParameters);
  }

  /** Nest calls this with what a handler returns. An interceptor could do the same, but at a higher cost per request. */
  override reply(reply: FastifyReply, body: unknown, statusCode?: number): FastifyReply {
    if (typeof body !== 'object' || body === null) return super.reply(reply, body, statusCode);
    sendJson(statusCode === undefined ? reply : reply.code(statusCode), body);
    return reply;
  }
}

/**
 * Fastify decodes a path before it looks for the route, so the key `%77atch` would select the route `watch`. Escaping each `%` once more
 * leaves the decoding to `decodeParameters`. A fragment is dropped, because Fastify would take it for a query.
 */
function protectEscapes({ url = '/' }: IncomingMessage): string {
  return /[%#]/.test(url) ? url.replace(/#.*/, '').replace(/^[^?]*/, (path) => path.replaceAll('%', '%25')) : url;
}

function decodeParameters(
  { params, url, is404 }: FastifyRequest,
  _reply: unknown,
  done: (error?: Error) => void,
): void {
  // The parser of the query replaces invalid bytes.
  const escapes = url.includes('%') ? /\?.*/.exec(url)?.[0].match(/(?:%[\da-f]{2})+/gi) : null;
  if (escapes?.some((run) => decodeEscapes(run) === null))
    return done(wireError('INVALID_ARGUMENT', 'query: must be percent-encoded UTF-8', { field: 'query' }));
  // The router fills it with texts.
  const texts = params as Record<string, string>;
  for (const [name, text] of is404 ? [] : Object.entries(texts)) {
    const decoded = text.includes('%') ? decodeEscapes(text) : text;
    if (decoded === null)
      return done(wireError('INVALID_ARGUMENT', `path: Failed to decode param '${text}'`, { field: 'path' }));
    texts[name] = decoded;
  }
  done();
}

function refuseSchemas(): never {
  throw new Error('routes are validated by their DTOs, not by Fastify schemas');
}
