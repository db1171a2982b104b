import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { Inject, Injectable } from '@nestjs/common';
import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { AccessControl, NodeStatus, WireError } from '@latchkey/node-service';
import { forwardedClientOf } from './forwarded-clients.js';
import { credentialsOf } from './request-credentials.js';
import { isBrowserUnderName } from './foreign-origin.js';
import { ANY_ORIGIN } from '../settings/allowed-origins.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';

const SETTING = 'LATCHKEY_ALLOWED_ORIGINS';
const OTHER_SITES: ReadonlySet<unknown> = new Set(['cross-site', 'same-site']);
const PREFLIGHT_MAX_AGE_SECONDS = 600;

type CorsOptions = { origin: string | string[]; credentials: boolean; exposedHeaders: string[]; maxAge: number };

/**
 * Decides which web pages may use this node through their visitor's browser. Having the node's own origin is not enough, because the
 * owner of any name can point it at the node after the page has loaded (DNS rebinding).
 */
@Injectable()
export class OriginPolicy {
  private readonly allowsAny: boolean;
  private readonly configuredNames: ReadonlySet<string>;

  constructor(
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(NodeStatus) private readonly status: NodeStatus,
    @Inject(AccessControl) private readonly access: AccessControl,
  ) {
    const { allowedOrigins, peers } = settings;
    this.allowsAny = allowedOrigins.includes(ANY_ORIGIN);
    this.configuredNames = new Set([
      ...machineNamesOf(settings),
      ...[...peers.values(), ...allowedOrigins].map(hostNameOf),
    ]);
  }

  /** The CORS options for both HTTP and Socket.IO, or undefined if no origin is listed. */
  get cors(): CorsOptions | undefined {
    return corsOptionsOf(this.settings);
  }

  /** A read needs no check of `Origin`: without CORS headers, the browser withholds the response. @throws WireError */
  async checkRead(request: IncomingMessage): Promise<void> {
    const refusal = this.isListed(request) ? null : (this.hostRefusal(request) ?? embeddingRefusal(request));
    if (refusal !== null) await this.requireToken(refusal, credentialsOf(request).token);
  }

  /** @throws WireError */
  async checkWrite(request: IncomingMessage): Promise<void> {
    const refusal = this.originRefusal(request);
    if (refusal !== null) await this.requireToken(refusal, credentialsOf(request).token);
  }

  /** A WebSocket has no preflight that would stop an unlisted origin, so a token admits only the node's own pages. @throws WireError */
  async checkSocket(request: IncomingMessage, token: string | undefined): Promise<void> {
    const refusal = this.originRefusal(request);
    if (refusal !== null) await this.requireToken(refusal, isSameOrigin(request) ? token : undefined);
  }

  /**
   * Throws the refusal unless the request has a valid token. A page has a token only if it was given one, whereas the
   * browser presents a client certificate for any page.
   */
  private async requireToken(refusal: ErrorBody, token: string | undefined): Promise<void> {
    if (token === undefined || !this.access.isEnabled) throw new WireError(refusal);
    await this.access.authenticate({ token });
  }

  private originRefusal(request: IncomingMessage): ErrorBody | null {
    const { origin } = request.headers;
    if (this.isListed(request)) return null;
    if (origin === undefined) return this.hostRefusal(request);
    if (isSameOrigin(request) && this.isOwnName(hostNameOf(origin), request)) return null;
    return refusalOf('Origin', `the origin ${JSON.stringify(origin)} is not allowed`);
  }

  private hostRefusal(request: IncomingMessage): ErrorBody | null {
    const { host = '' } = request.headers;
    if (!isBrowserUnderName(request) || this.isOwnName(hostNameOf(`http://${host}`), request)) return null;
    return refusalOf(
      'Host',
      `browser requests for the unknown host ${JSON.stringify(host)} are refused to prevent DNS rebinding`,
    );
  }

  private isListed({ headers: { origin = '' } }: IncomingMessage): boolean {
    return this.allowsAny || this.settings.allowedOrigins.includes(origin);
  }

  private isOwnName(name: string, { socket }: IncomingMessage): boolean {
    if (name === '') return false;
    if (isIP(name) !== 0 || this.configuredNames.has(name)) return true;
    if (forwardedClientOf(socket)?.hostNames.includes(name) === true) return true;
    return this.status.members().some(({ peerUrl }) => hostNameOf(peerUrl) === name);
  }
}

export function corsOptionsOf({ allowedOrigins }: NodeSettings): CorsOptions | undefined {
  const allowsAny = allowedOrigins.includes(ANY_ORIGIN);
  if (allowedOrigins.length === 0) return undefined;
  return {
    origin: allowsAny ? ANY_ORIGIN : [...allowedOrigins],
    credentials: !allowsAny,
    exposedHeaders: ['ETag', 'Retry-After', 'Content-Disposition'],
    maxAge: PREFLIGHT_MAX_AGE_SECONDS,
  };
}

export const machineNamesOf = ({ clientHost, peerHost }: NodeSettings): string[] =>
  ['localhost', hostname(), clientHost, peerHost].map((name) => name.toLowerCase());

/** False for requests that no browser sent, which no check of the policy refuses. */
export const mayBeFromPage = (request: IncomingMessage): boolean =>
  'origin' in request.headers || 'sec-fetch-site' in request.headers || isBrowserUnderName(request);

/**
 * Whether a request comes from the node's own origin. A proxy may have rewritten `Host`, and a page of another origin
 * can set neither `Sec-Fetch-Site` nor `X-Forwarded-Host`.
 */
function isSameOrigin({ headers }: IncomingMessage): boolean {
  const { origin, host } = headers;
  if (origin === undefined || headers['sec-fetch-site'] === 'same-origin') return true;
  return URL.canParse(origin) && [host, headers['x-forwarded-host']].includes(new URL(origin).host);
}

/** Another site may link to the node, but must not load it with images, frames or scripts. */
function embeddingRefusal({ headers }: IncomingMessage): ErrorBody | null {
  if (headers['sec-fetch-dest'] === 'document' || !OTHER_SITES.has(headers['sec-fetch-site'])) return null;
  return refusalOf('Sec-Fetch-Site', 'cross-site reads are not allowed');
}

const hostNameOf = (url: string): string =>
  URL.canParse(url) ? new URL(url).hostname.replace(/^\[(.*)\]$/, '$1') : '';

const refusalOf = (field: string, problem: string): ErrorBody =>
  errorBody('UNAUTHENTICATED', `${problem}; add the page's origin to ${SETTING}`, { field, setting: SETTING });
