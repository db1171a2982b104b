import type { ServerResponse } from 'node:http';
import { Catch, Inject, NotFoundException, type ArgumentsHost, type ExceptionFilter } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { ERROR_TRAITS, errorBody, type ErrorBody } from '@latchkey/contracts';
import { errorBodyOfReplica, NodeEvents, type Loggers } from '@latchkey/node-service';
import { LOGGERS } from '../../logging/part-logger.js';
import { isEventSource, sendReconnect } from '../../api/streams/event-stream.js';

export const NO_SUCH_ROUTE: ErrorBody = errorBody('NOT_FOUND', 'no such route; see /docs');

/**
 * Sends every error as `{code, message, retry, details}`, including those for unknown routes and for bodies that are
 * not JSON.
 */
@Catch()
export class ErrorFilter implements ExceptionFilter {
  constructor(
    @Inject(LOGGERS) private readonly loggers: Loggers,
    @Inject(NodeEvents) private readonly events: NodeEvents,
  ) {}

  catch(error: unknown, host: ArgumentsHost): void {
    this.send(error, takeOver(host.switchToHttp().getResponse()));
  }

  /** Logs an unexpected error, and stops the node if it is a violated invariant (FAILURE-MODES 53). */
  send(error: unknown, response: ServerResponse): void {
    const body = error instanceof NotFoundException ? NO_SUCH_ROUTE : errorBodyOfReplica(error);
    if (body === null) this.loggers.part('http').error('a request failed unexpectedly', { error });
    sendError(response, body ?? errorBody('INTERNAL', 'internal error; see the node log'));
    if (error instanceof Error && error.name === 'InvariantViolation') this.events.failed(error);
  }
}

/** Node's response, with the headers that were set through Fastify, which then leaves it alone. */
export function takeOver(reply: FastifyReply): ServerResponse {
  const { raw } = reply.hijack();
  if (!raw.headersSent) for (const [name, value = ''] of Object.entries(reply.getHeaders())) raw.setHeader(name, value);
  return raw;
}

export function sendError(response: ServerResponse, body: ErrorBody): void {
  if (response.headersSent) {
    response.end();
    return;
  }
  if (body.retry === 'safe' && isEventSource(response.req)) return sendReconnect(response, body);
  if (body.code === 'UNAUTHENTICATED') response.setHeader('www-authenticate', 'Bearer');
  if (body.code === 'TOO_MANY')
    response.setHeader('retry-after', Math.ceil(Number(body.details['retryAfterMs'] ?? 1) / 1_000));
  const text = JSON.stringify(body);
  response.writeHead(ERROR_TRAITS[body.code].httpStatus, {
    'content-type': 'application/json; charset=utf-8',
    'content-length': Buffer.byteLength(text),
  });
  if (response.req.complete || isKeptOpen(response)) return void response.end(text);
  // The end closes the connection. With unread input that is a reset, and a client that is still sending would lose the response.
  response.write(text);
  response.req.resume().once('end', () => response.end());
}

const isKeptOpen = (response: ServerResponse): boolean =>
  response.shouldKeepAlive && response.getHeader('connection') !== 'close';
