import { isIPv6 } from 'node:net';
import { usageError } from '../cli-error.js';

const PORT = /^:?(\d{1,5})$/;

/**
 * Parses `http://127.0.0.1:7301,7302,proxy/staging` into base URLs without a trailing slash. A bare port reuses the rest of the
 * previous endpoint; the default scheme is `scheme`.
 * @throws CliError (usage) naming the invalid endpoint
 */
export function parseEndpoints(text: string, scheme: 'http' | 'https' = 'http'): readonly string[] {
  const endpoints: string[] = [];
  let previous: URL | null = null;
  for (const part of text.split(/[,\s]+/)) {
    if (part === '') continue;
    previous = endpointUrl(part, previous, scheme);
    endpoints.push(previous.origin + previous.pathname.replace(/\/+$/, ''));
  }
  if (endpoints.length === 0) throw usageError('no endpoints given; example: http://127.0.0.1:7301,7302,7303');
  return endpoints;
}

function endpointUrl(part: string, previous: URL | null, scheme: string): URL {
  const refuse = (problem: string): never => {
    const shown = part.replace(/^(\w+:\/\/)?.*@/, '$1***@');
    throw usageError(`endpoint "${shown}" must be like http://127.0.0.1:7301 (${problem})`);
  };
  const port = PORT.exec(part)?.[1];
  let text = part.includes('://') ? part.replace(/^ws(s?):/i, 'http$1:') : `${scheme}://${part}`;
  if (port !== undefined) {
    if (previous === null) return refuse('the first endpoint needs a host');
    text = `${previous.protocol}//${previous.hostname}:${port}${previous.pathname}`;
  }
  // URL would take "http" for the host of these typos, and the rest for a path.
  if (/^(https?:\/[^/]|https?\/\/|\/)/i.test(part)) refuse('malformed scheme');
  if (!URL.canParse(text)) refuse(isIPv6(part) ? 'put an IPv6 address in brackets' : 'invalid host or port');
  const url = new URL(text);
  if (!/^https?:$/.test(url.protocol)) refuse('unsupported scheme');
  if (url.username !== '' || url.password !== '') refuse('credentials in the URL are not supported');
  if (url.search !== '') refuse('a query is not supported');
  return url;
}
