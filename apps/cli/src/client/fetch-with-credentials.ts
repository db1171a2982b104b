import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { hangUpHint, tlsFailure, type Credentials } from '@latchkey/sdk-core';
import { messageOf } from '../cli-error.js';

type FetchOptions = {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
};

const STATUSES_WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);

/** `fetch` with a bearer token and certificates. Node's own `fetch` has no option for certificates. */
export async function fetchWithCredentials(
  url: string,
  { token, tls }: Credentials,
  options: FetchOptions,
): Promise<Response> {
  const headers = { ...options.headers, ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) };
  if (tls === undefined || !url.startsWith('https:')) return fetch(url, { ...options, headers });
  const { method, signal, body } = options;
  const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { ...tls, method, signal, headers: { ...headers, ...length }, agent: false }, resolve)
      .on('error', reject)
      .end(body);
  });
  const status = response.statusCode ?? 0;
  const init = { status, headers: Object.entries(response.headers).map(([name, value]) => [name, String(value)]) };
  if (!STATUSES_WITHOUT_BODY.has(status)) return new Response(response, init);
  response.resume();
  return new Response(null, init);
}

/** `fetch` wraps the system's error. */
export function causeOf(reason: unknown): unknown {
  return reason instanceof Error && reason.cause instanceof Error ? reason.cause : reason;
}

/** Why a request got no response. */
export function describeFailure(endpoint: string, reason: unknown): string {
  const cause = causeOf(reason);
  return tlsFailure(cause) ?? messageOf(cause) + hangUpHint(endpoint, cause);
}
