import type { ConfigWarning, ErrorBody } from '@latchkey/contracts';
import { inPageTerms } from './page-terms.js';

/** Relative to the page, so that a proxy's path prefix is kept. `fetch` refuses the user and password that `href` may have. */
export const API_ROOT = new URL('../v1/', location.origin + location.pathname);
/** One host may serve several clusters under different prefixes. */
const TOKEN_ITEM = `latchkey-token:${API_ROOT.pathname}`;
const READ_TIMEOUT_MS = 5_000;
const WRITE_TIMEOUT_MS = 30_000;

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

type RequestOptions = {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly query?: Query;
  /** JSON text. */
  readonly body?: string;
  /** A revision or fencing token; 0 means that the target must not exist. */
  readonly ifMatch?: number;
  /** Lets the request outlive the page. */
  readonly keepalive?: boolean;
};

/** A refusal by the node. */
export class ApiError extends Error {
  constructor(readonly body: ErrorBody) {
    super(inPageTerms(body.message));
  }
}

export const hasCode = (error: unknown, code: ErrorBody['code']): error is ApiError =>
  error instanceof ApiError && error.body.code === code;

export const storedToken = (): string | null => sessionStorage.getItem(TOKEN_ITEM);

export function storeToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(TOKEN_ITEM);
  else sessionStorage.setItem(TOKEN_ITEM, token);
}

/** Adds a field whose value is valid JSON text. Parsing that text would silently round a number that the node refuses. */
export function withJson(fields: object, name: string, json: string): string {
  const others = JSON.stringify(fields).slice(1, -1);
  return `{${others}${others === '' ? '' : ','}"${name}":${json}}`;
}

const forceQuestion = (reasons: readonly ConfigWarning[]): string =>
  `Nothing was written: ${reasons.map(({ message }) => inPageTerms(message)).join('\n')}\n\nForce it? The history will record that.`;

/** Offers to force a write of settings that the node refuses. @throws ApiError, or Error if no response came from the node */
export async function request<Result>(path: string, options: RequestOptions = {}): Promise<Result> {
  const { method = 'GET', query = {}, body = null, ifMatch, keepalive = false } = options;
  const url = new URL(path, API_ROOT);
  for (const [name, value] of Object.entries(query))
    if (value !== undefined && value !== '') url.searchParams.set(name, String(value));
  const headers = new Headers(body === null ? {} : { 'content-type': 'application/json' });
  const token = storedToken();
  // Not `Authorization`, which would displace the credentials that the browser sends to a proxy.
  if (token !== null) headers.set('x-latchkey-token', token);
  if (ifMatch === 0) headers.set('if-none-match', '*');
  else if (ifMatch !== undefined) headers.set('if-match', `"${ifMatch}"`);

  const signal = AbortSignal.timeout(method === 'GET' ? READ_TIMEOUT_MS : WRITE_TIMEOUT_MS);
  const response = await fetch(url, { method, headers, body, signal, keepalive, cache: 'no-store' }).catch(
    () => undefined,
  );
  const json = await response?.json().catch(() => undefined);
  if (response?.ok === true && json !== undefined) return json;
  if (json?.details?.canForce === true && confirm(forceQuestion(json.details.warnings)))
    return request(
      path,
      body === null
        ? { ...options, query: { ...query, force: true } }
        : { ...options, body: body === '{}' ? '{"force":true}' : `{"force":true,${body.slice(1)}` },
    );
  if (typeof json?.code === 'string') throw new ApiError(json);
  if (response?.status === 401 || response?.status === 403)
    throw new Error(`A proxy refused the request (HTTP ${response.status}). Reload the page to sign in to it.`);
  const status = response === undefined ? '' : ` (HTTP ${response.status})`;
  const outcome = method === 'GET' ? '' : ' The change may or may not have been applied.';
  throw new Error(`The node did not respond${status}.${outcome}`);
}
