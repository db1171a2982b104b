import type { IncomingMessage, ServerResponse } from 'node:http';
import { HttpStatus, Inject, Injectable } from '@nestjs/common';
import cors from 'cors';
import type { FastifyInstance } from 'fastify';
import { CLIENT_SOCKET_PATH } from '@latchkey/contracts';
import { WireError } from '@latchkey/node-service';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { ClientAdmission } from '../../admission/client-admission.js';
import { OriginPolicy } from '../../admission/origin-policy.js';
import { paceUpgrades } from '../../connections/sockets/paced-connections.js';
import { UploadLimit } from '../../connections/uploads/upload-limit.js';
import { toOriginForm } from './absolute-form.js';
import { ErrorFilter, NO_SUCH_ROUTE, sendError } from './error.filter.js';
import { GatheredRequests } from '../../connections/sockets/gathered-requests.js';
import { finishReadsAfterEnd } from '../../connections/sockets/half-closed-reads.js';
import { ConnectionLimit } from '../../connections/limits/connection-limit.js';
import { IncompleteRequests, lastResponse } from '../../connections/uploads/incomplete-requests.js';
import { canonicalUrl } from './name-routing.js';
import { BODY_TOO_LARGE, limitBody, MAX_BODY_BYTES } from '../../connections/uploads/request-body.js';
import { UnreadAnswers } from '../../connections/limits/unread-answers.js';

/** The time that Fastify and Nest take for a small request. Thousands may arrive in one turn of the event loop. */
const REQUEST_COST_MS = 0.1;
const WEBSOCKET_PATHS = ['/socket.io/', `${CLIENT_SOCKET_PATH}/`];

export const isTooLarge = ({ headers }: IncomingMessage): boolean => Number(headers['content-length']) > MAX_BODY_BYTES;

/** What a request passes before it is routed and before its body is read: pacing, CORS and the limits of its connection and caller. */
@Injectable()
export class HttpGate {
  constructor(
    @Inject(UnreadAnswers) private readonly unread: UnreadAnswers,
    @Inject(ConnectionLimit) private readonly connections: ConnectionLimit,
    @Inject(ClientAdmission) private readonly admission: ClientAdmission,
    @Inject(UploadLimit) private readonly uploads: UploadLimit,
    @Inject(OriginPolicy) private readonly origins: OriginPolicy,
    @Inject(ErrorFilter) private readonly errors: ErrorFilter,
  ) {}

  /** Call it before the application is initialised: Socket.IO then puts itself in front of the server's listeners. */
  attach(fastify: Pick<FastifyInstance, 'server' | 'routing'>): void {
    const { server } = fastify;
    const incomplete = new IncompleteRequests(server);
    const gathered = new GatheredRequests();
    this.connections.attach(server);
    this.admission.attach(server);
    const enter = (request: IncomingMessage, response: ServerResponse): void => {
      incomplete.follow(request, response);
      try {
        if (this.admit(request, response)) fastify.routing(request, response);
      } catch (error) {
        this.errors.send(error, response);
      }
    };
    const allowOrigins = this.origins.cors === undefined ? null : cors(this.origins.cors);
    server.on('request', (request, response) => {
      finishReadsAfterEnd(request, response);
      // CORS comes before anything that can refuse, so that a page can read the error.
      const begin = (): void =>
        allowOrigins === null
          ? enter(request, response)
          : allowOrigins(request, response, () => enter(request, response));
      this.unread.follow(response, () => {
        incomplete.expect(response);
        gathered.add(request.socket, () => eventLoopScheduler.admit(REQUEST_COST_MS, begin));
      });
    });
    server.on('checkContinue', (request, response) => {
      if (!isTooLarge(request)) response.writeContinue();
      server.emit('request', request, response);
    });
    server.once('listening', () => paceUpgrades(server.on('upgrade', refuseUnknownUpgrade)));
    // Socket.IO hides its polling requests from listeners that were added before it.
    server.once('listening', () =>
      server.prependListener('request', (request, response) => {
        if (request.url?.startsWith('/socket.io/') === true) incomplete.follow(request, response);
      }),
    );
    // Added last, so that it runs before every listener that reads the URL.
    server.once('listening', () =>
      server.prependListener('request', toOriginForm).prependListener('upgrade', toOriginForm),
    );
  }

  /** False if the request is over its caller's rate: that may be frequent, and is refused without the cost of an exception. @throws WireError */
  private admit(request: IncomingMessage, response: ServerResponse): boolean {
    this.connections.check(request, response);
    this.admission.follow(request, response);
    if (isTooLarge(request)) throw new WireError(BODY_TOO_LARGE);
    limitBody(request, () => this.uploads.poolOf(this.admission.slotOf(request.socket)));
    const throttled = this.admission.throttled(request);
    if (throttled === null) request.url = canonicalUrl(request.url ?? '/');
    else sendError(response, throttled);
    return throttled === null;
  }
}

/** Socket.IO would close such a connection without a response, and only if nothing was ever written to it. */
function refuseUnknownUpgrade({ url = '/', socket }: IncomingMessage): void {
  if (WEBSOCKET_PATHS.some((path) => url.startsWith(path)) || !socket.writable) return;
  socket.resume().end(lastResponse(HttpStatus.NOT_FOUND, NO_SUCH_ROUTE), () => socket.destroy());
}
