import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';

/** Programs whose user agent also starts with `Mozilla/`: PowerShell, and the "compatible" form of WinHTTP and monitoring agents. */
const NOT_A_BROWSER = /PowerShell\/|\(compatible;(?! MSIE| Konqueror)/;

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
