import { InvalidArgumentError } from '../errors/latchkey-error.js';

/**
 * Normalizes the `endpoints` option to `http(s)://host[:port][/path]` without a trailing slash. As in `LATCHKEY_ENDPOINTS`, commas separate
 * endpoints, the scheme defaults to `scheme`, and a bare port repeats the endpoint before it.
 * @throws InvalidArgumentError
 */
export function readEndpoints(option: unknown, scheme: 'http' | 'https' = 'http'): readonly string[] {
  const urls: URL[] = [];
  for (const item of [option ?? []].flat()) {
    if (typeof item !== 'string' && !(item instanceof URL))
      throw invalid(`must be strings or URLs, not ${typeof item}`);
    for (const text of String(item).split(/[\s,]+/)) if (text !== '') urls.push(parse(text, urls.at(-1), scheme));
  }
  if (urls.length === 0) throw invalid('must name at least one node');
  return [...new Set(urls.map(({ origin, pathname }) => origin + pathname.replace(/\/+$/, '')))];
}

function parse(text: string, previous: URL | undefined, scheme: string): URL {
  const complete = completeUrl(text, previous, scheme);
  if (!/^https?:\/\/[^/]/i.test(complete) || !URL.canParse(complete)) {
    const shown = JSON.stringify(text.replace(/(?<=^|\/\/)[^/]*@/, '***@'));
    throw invalid(`has ${shown}; expected a form like http://host:7301, host:7301, [::1]:7301 or https://proxy/path`);
  }
  const url = new URL(complete);
  if (url.username + url.password + url.search !== '')
    throw invalid(`has credentials or a query in ${url.origin}; remove them, and pass a token as the option token`);
  return url;
}

function completeUrl(text: string, previous: URL | undefined, scheme: string): string {
  // A URL parser would read a lone number as an IPv4 address, and a mistyped scheme as a host.
  if (/^\d+$/.test(text))
    return previous === undefined ? '' : `${previous.protocol}//${previous.hostname}:${text}${previous.pathname}`;
  if (/^https?:/i.test(text)) return text.replace(/:\/*/, '://');
  return /:\/|\/\//.test(text) ? text.replace(/^ws(s?):/i, 'http$1:') : `${scheme}://${text}`;
}

function invalid(what: string): InvalidArgumentError {
  return new InvalidArgumentError(`endpoints ${what}`, { details: { field: 'endpoints' } });
}
