import { MAX_CLIENT_NAME_CHARACTERS, MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '@latchkey/contracts';
import type { ClientSettings } from './client-settings.js';
import { readEndpoints } from './connection/endpoints.js';
import type { TlsOptions } from './ports/credentials.js';
import { readTls, readToken } from './credentials/read-credentials.js';
import { InvalidArgumentError } from './errors/latchkey-error.js';
import { readInstance } from './instance/read-instance.js';
import type { Latchkey } from './latchkey.js';
import { CHECKED_LATER, FLAG, OBJECT, optionCheck, SIGNAL, type Rules } from './options/option-checks.js';

export const DEFAULT_SESSION_TTL_MS = 10_000;
export const DEFAULT_REQUEST_TIMEOUT_MS = 10_000;
/** The lowest `maxStallMs`. It catches a value that was given in seconds. */
const MIN_MAX_STALL_MS = 100;

export type ConnectOptions = {
  /** One or more nodes: `http://host:7301`, `host:7301`, `https://proxy/path`. Any of them will do. */
  readonly endpoints: readonly string[];
  /** A token from `latchkey token create`. A cluster without authentication ignores it. */
  readonly token?: string | undefined;
  /**
   * Signs in instead of using a `token`. It returns a JWT that a rule of the nodes' trust file admits, and is called again
   * whenever the client extends its token. A node without authentication and without a trust file needs no sign-in.
   */
  readonly idToken?: (() => string | Promise<string>) | undefined;
  /** Certificates for https endpoints. With this option, an endpoint without a scheme uses https. */
  readonly tls?: TlsOptions | undefined;
  /** Time without a renewal after which this client's locks expire. Default 10,000. */
  readonly sessionTtlMs?: number;
  /**
   * Stops renewing once the main thread has been blocked for this long, so that others take over from a hung process.
   * At least 100. Default: no limit, as with `Infinity`.
   */
  readonly maxStallMs?: number | undefined;
  /** Names this instance wherever its session appears. At most 128 characters. Default: the application's package or script name. */
  readonly clientName?: string;
  /** Up to 16 labels of this instance, such as `{ zone: 'eu-1' }`. A roll-out can choose its first canaries by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The deadline of a call, including failover and retries, and of `connect`. Default 10,000. */
  readonly requestTimeoutMs?: number;
  /** False: `connect` resolves at once and keeps trying in the background, so a service can start while the cluster is down. */
  readonly waitForCluster?: boolean;
  /** Aborts `connect`. It has no effect afterwards. */
  readonly signal?: AbortSignal;
  /** Set by `@latchkey/sdk/testing` to replace sockets and the clock. Pass it on unchanged; its shape is not a public API. */
  readonly platform?: { readonly connect: (settings: ClientSettings, signal?: AbortSignal) => Promise<Latchkey> };
};

export const CONNECT_RULES: Rules<ConnectOptions> = {
  endpoints: CHECKED_LATER,
  token: CHECKED_LATER,
  idToken: CHECKED_LATER,
  tls: CHECKED_LATER,
  sessionTtlMs: CHECKED_LATER,
  maxStallMs: CHECKED_LATER,
  clientName: CHECKED_LATER,
  labels: OBJECT,
  requestTimeoutMs: CHECKED_LATER,
  waitForCluster: FLAG,
  signal: SIGNAL,
  platform: CHECKED_LATER,
};

export const checkConnectOptions = optionCheck<ConnectOptions>('connect', CONNECT_RULES);

/** @throws InvalidArgumentError naming the option */
export function readSettings(options: ConnectOptions): ClientSettings {
  const { sessionTtlMs = DEFAULT_SESSION_TTL_MS, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = options;
  if (!Number.isInteger(sessionTtlMs) || sessionTtlMs < MIN_LEASE_TTL_MS || sessionTtlMs > MAX_LEASE_TTL_MS) {
    throw invalid('sessionTtlMs', `must be whole milliseconds from ${MIN_LEASE_TTL_MS} to ${MAX_LEASE_TTL_MS}`);
  }
  const { maxStallMs } = options;
  if (maxStallMs !== undefined && !(typeof maxStallMs === 'number' && maxStallMs >= MIN_MAX_STALL_MS))
    throw invalid('maxStallMs', `must be a number of milliseconds, at least ${MIN_MAX_STALL_MS}`);
  if (!Number.isFinite(requestTimeoutMs) || requestTimeoutMs <= 0)
    throw invalid('requestTimeoutMs', 'must be positive');
  if (options.platform !== undefined && typeof options.platform?.connect !== 'function')
    throw invalid('platform', "must come unchanged from a test cluster's connectOptions");
  if (options.idToken !== undefined && typeof options.idToken !== 'function')
    throw invalid('idToken', 'must be a function that returns a JWT, because a JWT expires');
  // A test cluster's options add its token to the application's, and it signs nobody in.
  if (options.idToken !== undefined && options.token !== undefined && options.platform === undefined)
    throw invalid('idToken', 'and token exclude each other; pass one of them');
  const endpoints = readEndpoints(options.endpoints, options.tls === undefined ? 'http' : 'https');
  if (options.tls !== undefined && !endpoints.some((endpoint) => endpoint.startsWith('https:')))
    throw invalid('tls', 'is set, but no endpoint uses https://');
  const credentials = {
    ...(options.token === undefined ? {} : { token: readToken(options.token) }),
    ...(options.tls === undefined ? {} : { tls: readTls(options.tls) }),
  };
  const clientName = readClientName(options.clientName);
  return {
    credentials: () => credentials,
    endpoints,
    sessionTtlMs,
    maxStallMs,
    requestTimeoutMs,
    waitForCluster: options.waitForCluster,
    clientName,
    instance: readInstance(clientName, options.labels),
  };
}

/**
 * Checks the length here: a node would refuse a longer name on every attempt, which would look like an unreachable
 * node.
 */
function readClientName(clientName: unknown): string | null {
  if (clientName === undefined || clientName === null) return null;
  if (typeof clientName === 'string' && clientName.length <= MAX_CLIENT_NAME_CHARACTERS) return clientName;
  throw invalid('clientName', `must be text of at most ${MAX_CLIENT_NAME_CHARACTERS} characters`);
}

function invalid(field: string, what: string): InvalidArgumentError {
  return new InvalidArgumentError(`${field} ${what}`, { details: { field } });
}
