import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { MAX_CLIENT_NAME_CHARACTERS, errorBody, PROTOCOL_VERSION, type ErrorBody } from '@latchkey/contracts';

/** Programs whose user agent also starts with `Mozilla/`: PowerShell, and the "compatible" form of WinHTTP and monitoring agents. */
const NOT_A_BROWSER = /PowerShell\/|\(compatible;(?! MSIE| Konqueror)/;
const HANDSHAKE_FIELDS = new Set(['protocolVersion', 'clientName']);

/** Why a client's handshake is refused; null when it is not. */
export function refusalOfHandshake(auth: unknown): ErrorBody | null {
  if (typeof auth !== 'object' || auth === null) return invalid('auth', 'must be an object');
  // An object has named fields of unknown type.
  const fields = auth as Readonly<Record<string, unknown>>;
  if (fields['protocolVersion'] !== PROTOCOL_VERSION)
    return errorBody('PROTOCOL_VERSION', `this node speaks protocol version ${PROTOCOL_VERSION}`, {
      protocolVersion: PROTOCOL_VERSION,
    });
  for (const name of Object.keys(fields))
    if (!HANDSHAKE_FIELDS.has(name)) return invalid('auth', 'has an unknown field');
  const clientName = fields['clientName'];
  if (clientName === undefined) return null;
  if (typeof clientName !== 'string' || clientName.length > MAX_CLIENT_NAME_CHARACTERS)
    return invalid('clientName', `must be text of at most ${MAX_CLIENT_NAME_CHARACTERS} characters`);
  return null;
}

const invalid = (field: string, problem: string): ErrorBody =>
  errorBody('INVALID_ARGUMENT', `${field}: ${problem}`, { field });

/**
 * Whether a request may come from another site's page, which must not act through its visitor's browser. Programs send
 * no `Origin`. A page that seems to be this node's by host name is refused too, because the name's owner can point it
 * here once the page is loaded (DNS rebinding). That is impossible with an IP address.
 */
export function isForeignOrigin(request: IncomingMessage): boolean {
  const { origin, host } = request.headers;
  if (origin === undefined) return isBrowserUnderName(request);
  if (!URL.canParse(origin)) return true;
  const { hostname, host: originHost } = new URL(origin);
  return originHost !== host || !isAddress(hostname);
}

/**
 * Whether a browser reached this node by a host name instead of an address. Browsers send no `Origin` for a same-origin
 * read, and over `http://` to a name no other header about the page either.
 */
export function isBrowserUnderName({ headers }: IncomingMessage): boolean {
  const agent = headers['user-agent'] ?? '';
  if (!agent.startsWith('Mozilla/') || NOT_A_BROWSER.test(agent)) return false;
  const url = `http://${headers.host ?? ''}`;
  return !URL.canParse(url) || !isAddress(new URL(url).hostname);
}

const isAddress = (hostname: string): boolean =>
  isIP(hostname.replace(/^\[(.*)\]$/, '$1')) !== 0 || hostname === 'localhost';
