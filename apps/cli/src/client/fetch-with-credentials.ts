import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { json, text } from 'node:stream/consumers';
import { ConnectSteps } from '@latchkey/network';
import { hangUpHint, tlsFailure, type Credentials } from '@latchkey/sdk-core';
import { messageOf } from '../cli-error.js';

export type FetchOptions = {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
  /** Called when the connection is established, including TLS. Until then, no part of the request has been sent. */
  readonly onConnected?: () => void;
  /** Receives the steps of each request as it starts. */
  readonly onSteps?: (steps: ConnectSteps) => void;
};

/** The global `Response` would load Undici, which takes longer than most commands' requests. */
export type Fetched = {
  readonly status: number;
  readonly ok: boolean;
  readonly headers: IncomingHttpHeaders;
  readonly body: AsyncIterable<Uint8Array>;
  readonly text: () => Promise<string>;
  readonly json: () => Promise<unknown>;
};

const MAX_REDIRECTS = 20;

/**
 * `fetch` with a bearer token and certificates. Node's own `fetch` has no option for certificates, does not tell whether a request
 * was sent, and may never settle if the connection closes at once.
 */
export async function fetchWithCredentials(
  url: string,
  credentials: Credentials,
  options: FetchOptions,
): Promise<Fetched> {
  let target = new URL(url);
  const { origin } = target;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
    const response = await send(target, target.origin === origin ? credentials : {}, options);
    const { statusCode: status = 0, headers } = response;
    if (headers.location === undefined || !keepsMethod(status, options.method ?? 'GET')) {
      const ok = status >= 200 && status < 300;
      return { status, ok, headers, body: response, text: () => text(response), json: () => json(response) };
    }
    response.destroy();
    target = new URL(headers.location, target);
  }
  throw new Error(`more than ${MAX_REDIRECTS} redirects`);
}

/** Whether the status redirects the request as it is. A write that became a GET would seem to have succeeded. */
function keepsMethod(status: number, method: string): boolean {
  if (status === 301 || status === 302) return method !== 'POST';
  return status === 303 ? method === 'GET' : status === 307 || status === 308;
}

function send(url: URL, credentials: Credentials, options: FetchOptions): Promise<IncomingMessage> {
  const { token, tls } = credentials;
  const { method, body, signal, onConnected = () => undefined } = options;
  const isTls = url.protocol === 'https:';
  const headers = {
    'user-agent': 'node',
    ...options.headers,
    ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    ...(body === undefined ? {} : { 'content-length': Buffer.byteLength(body) }),
  };
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const steps = new ConnectSteps(url.href);
    options.onSteps?.(steps);
    const shared = { method, headers, ...steps.socketOptions };
    const request = steps.follow(isTls ? httpsRequest(url, { ...tls, ...shared }) : httpRequest(url, shared));
    let response: IncomingMessage | null = null;
    // With the `signal` option, the reader of a body would get a connection reset in place of the reason.
    const abort = (): void => void (response ?? request).destroy(withStep(signal.reason, steps));
    signal.addEventListener('abort', abort);
    request
      .on('socket', (socket) => {
        if (request.reusedSocket) onConnected();
        else socket.once(isTls ? 'secureConnect' : 'connect', onConnected);
      })
      .on('response', (received) => resolve((response = received)))
      .on('error', (error) => (steps.wasCutShort(error) ? resolve(send(url, credentials, options)) : reject(error)))
      .on('close', () => {
        signal.removeEventListener('abort', abort);
        reject(new Error('the connection closed without a response'));
      })
      .end(body);
  });
}

function withStep(reason: Error, steps: ConnectSteps): Error {
  const isTimeout = reason instanceof DOMException && reason.name === 'TimeoutError';
  return isTimeout ? new DOMException(`${reason.message} (${steps.describe()})`, reason.name) : reason;
}

/** Why a request got no response. */
export function describeFailure(endpoint: string, reason: unknown): string {
  // A host with several addresses fails with an error for each, and no message of its own.
  if (reason instanceof AggregateError) return reason.errors.map((each) => describeFailure(endpoint, each)).join(', ');
  return tlsFailure(reason) ?? messageOf(reason) + hangUpHint(endpoint, reason);
}
