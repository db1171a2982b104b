import { ServerResponse, type IncomingMessage } from 'node:http';
import cors from 'cors';
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { corsOptionsOf } from '../../admission/origin-policy.js';
import type { NodeSettings } from '../../settings/settings.js';
import { sendError } from '../../transport/http/error.filter.js';
import { unlinkedStatus } from './unlinked-status.js';

const LOST = 'the connection to the active process ended before it responded';

export const isRead = ({ method }: IncomingMessage): boolean => method === 'GET' || method === 'HEAD';

/** The responses that a process gives without a node, in the form that a node gives them. */
export class OwnResponses {
  private readonly allowOrigins: ReturnType<typeof cors>;

  constructor(private readonly settings: NodeSettings) {
    this.allowOrigins = cors(corsOptionsOf(settings) ?? { origin: false });
  }

  status(response: ServerResponse, status: 'ok' | 'ready'): void {
    this.text(response, 'application/json', JSON.stringify({ status }));
  }

  nodeStatus(response: ServerResponse): void {
    this.text(response, 'application/json', JSON.stringify(unlinkedStatus(this.settings)));
  }

  metrics(response: ServerResponse, text: string): void {
    this.text(response, 'text/plain; version=0.0.4', text);
  }

  /** Only for a request of which nothing has been sent on. */
  notExecuted(response: ServerResponse, reason: string): void {
    this.error(response, errorBody('UNAVAILABLE', `${reason}; request not executed`));
  }

  notUpgraded(request: IncomingMessage, reason: string): void {
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(request.socket);
    response.once('finish', () => request.socket.destroySoon());
    this.notExecuted(response, reason);
  }

  /** For a request that has been sent on. */
  lost(response: ServerResponse): void {
    if (isRead(response.req)) this.error(response, errorBody('UNAVAILABLE', LOST));
    else this.error(response, errorBody('OUTCOME_UNKNOWN', `the request may or may not have been executed: ${LOST}`));
  }

  error(response: ServerResponse, body: ErrorBody): void {
    response.req.unpipe().resume();
    this.allowOrigins(response.req, response, () => sendError(response, body));
  }

  private text(response: ServerResponse, type: string, text: string): void {
    const headers = {
      'cache-control': 'no-store',
      'content-type': `${type}; charset=utf-8`,
      'content-length': Buffer.byteLength(text),
    };
    this.allowOrigins(response.req, response, () => response.writeHead(200, headers).end(text));
  }
}
