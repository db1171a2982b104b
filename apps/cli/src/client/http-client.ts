import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { throttleDelayMs, tlsFailure, type Credentials } from '@latchkey/sdk-core';
import { messageOf } from '../cli-error.js';
import { describeFailure, fetchWithCredentials } from './fetch-with-credentials.js';
import { responsiveEndpoints } from './responsive-endpoints.js';
import { RequestFailure, ServiceError } from './service-error.js';

export type HttpOptions = {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly credentials?: () => Credentials;
  /** Awaited before a request that may go to any of several endpoints. */
  readonly checkEndpoints?: () => Promise<void>;
  /** Called before each request to an endpoint. A ServiceError counts as that endpoint's response. */
  readonly admit?: (endpoint: string) => Promise<void>;
};

export type HttpRequest = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** False for a write whose route ignores idempotency keys: it is not sent again once it may have been applied. */
  readonly isRepeatable?: boolean;
};

/**
 * Tries the responsive nodes in turn until one responds. A write carries an idempotency key, so a retry on another node cannot apply it
 * twice. A request that is sent gets the whole timeout: cutting it short would leave its outcome unknown.
 * @throws ServiceError; OUTCOME_UNKNOWN if a write may have been applied but no node confirmed it
 */
export async function requestJson(
  options: HttpOptions,
  request: HttpRequest,
): Promise<Readonly<Record<string, unknown>>> {
  const idempotencyKey = randomUUID();
  let last: ServiceError | null = null;
  let unknown: ServiceError | null = null;
  // A node's own refusal tells more than an endpoint that is down.
  let skipped = new ServiceError(errorBody('UNAVAILABLE', 'no endpoint'));
  const endpoints = responsiveEndpoints({
    ...options,
    credentials: options.credentials?.() ?? {},
    isWrite: request.method !== 'GET',
    onSkipped: (endpoint, reason) => (skipped = unavailable(endpoint, reason)),
  });
  for await (const endpoint of endpoints) {
    if (options.endpoints.length > 1) await options.checkEndpoints?.();
    try {
      await options.admit?.(endpoint);
      return await retryThrottled(options.timeoutMs, () => requestOne(endpoint, options, request, idempotencyKey));
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      if (error.retry === 'never') throw new ServiceError(error, unknown !== null);
      if (error.retry === 'onlyIfIdempotent' && request.isRepeatable === false) throw error;
      if (error.code === 'OUTCOME_UNKNOWN') unknown = error;
      else last = error;
    }
  }
  if (unknown === null || last === null) throw unknown ?? last ?? skipped;
  const afterword = ` (another attempt: ${last.message})`;
  if (unknown instanceof RequestFailure) throw new RequestFailure('OUTCOME_UNKNOWN', unknown.problem, afterword);
  throw new ServiceError(errorBody(unknown.code, unknown.message + afterword, unknown.details));
}

async function retryThrottled<Result>(timeoutMs: number, attempt: () => Promise<Result>): Promise<Result> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const delayMs = error instanceof ServiceError && error.code === 'TOO_MANY' ? throttleDelayMs(error) : null;
      if (delayMs === null || performance.now() + delayMs > deadlineMs) throw error;
      await delay(delayMs);
    }
  }
}

async function requestOne(
  endpoint: string,
  { timeoutMs, credentials }: HttpOptions,
  { method, path, body, headers }: HttpRequest,
  idempotencyKey: string,
): Promise<Readonly<Record<string, unknown>>> {
  let isSent = false;
  const response = await fetchWithCredentials(`${endpoint}${path}`, credentials?.() ?? {}, {
    method,
    signal: AbortSignal.timeout(timeoutMs),
    onConnected: () => (isSent = true),
    headers: {
      ...headers,
      'content-type': 'application/json',
      ...(method === 'GET' ? {} : { 'idempotency-key': idempotencyKey }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  }).catch((error: unknown) => {
    // With TLS 1.3, a node rejects the client's certificate only after the client has finished its handshake.
    const mayBeApplied = method !== 'GET' && isSent && tlsFailure(error) === null;
    throw mayBeApplied ? outcomeUnknown(endpoint, error) : unavailable(endpoint, error);
  });
  const answer: unknown = await response.json().catch((cause: unknown) => {
    // Typically a proxy's error page.
    const error =
      cause instanceof SyntaxError
        ? `HTTP status ${response.status} without a JSON body; check the endpoint URL`
        : cause;
    throw method === 'GET' ? unavailable(endpoint, error) : outcomeUnknown(endpoint, error);
  });
  if (typeof answer !== 'object' || answer === null) throw unavailable(endpoint, 'the response is not JSON');
  // The node's own error body; a proxy's would lack the code.
  if (!response.ok && 'code' in answer) throw new ServiceError(answer as ErrorBody);
  if (!response.ok) throw unavailable(endpoint, `HTTP status ${response.status}`);
  return answer as Readonly<Record<string, unknown>>;
}

const unavailable = (endpoint: string, reason: unknown): ServiceError =>
  new RequestFailure('UNAVAILABLE', `request to ${endpoint} failed: ${describeFailure(endpoint, reason)}`);

/** The message gets no hint about TLS: the endpoint has just responded to a probe, so its TLS settings work. */
const outcomeUnknown = (endpoint: string, reason: unknown): ServiceError =>
  new RequestFailure('OUTCOME_UNKNOWN', `request to ${endpoint} failed: ${messageOf(reason)}`);
