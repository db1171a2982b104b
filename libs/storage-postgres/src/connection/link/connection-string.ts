import { unescape } from 'node:querystring';
import { LogStoreError } from '@latchkey/replica';

/** By libpq keyword: `host`, `port`, `dbname`, `user`, `password`, `sslmode`, and so on. No value is empty. */
export type ConnectionParameters = Readonly<Partial<Record<string, string>>>;

type Entry = readonly [string, string];

/** Not `new URL`, which refuses a user or a port without a host. */
const URL_FORM = /^(?:jdbc:)?postgres(?:ql)?(?:\+\w+)?:\/\/(?:([^/?]*)@)?([^/?#]*)\/?([^?#]*)\??([^#]*)/i;
const HOST_AND_PORT = /^(?:\[([^\]]*)\]|([^:]*)):?(.*)$/;
const KEYWORD = /(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?!')(?:[^\s\\]|\\.)*))(?:\s+|$)/gy;
const MAX_PORT = 65_535;

/** Messages never quote the address: a password could be anywhere in a malformed one. */
export function invalidAddress(problem: string): LogStoreError {
  return new LogStoreError('unavailable', `the database URL ${problem}`);
}

/** Parses both forms that psql takes: a URL, or `keyword=value` pairs. @throws LogStoreError */
export function parseConnectionString(text: string): ConnectionParameters {
  const url = URL_FORM.exec(text.trim());
  const entries = url === null ? keywordEntries(text.trim()) : urlEntries(url);
  const parameters: ConnectionParameters = Object.fromEntries(entries.filter(([, value]) => value !== ''));
  const { host = '', port } = parameters;
  if (!host.startsWith('/') && `${host}${port ?? ''}`.includes(',')) {
    throw invalidAddress('names several hosts; a node needs one address that leads to the primary');
  }
  if (port !== undefined && (!/^\d+$/.test(port) || Number(port) < 1 || Number(port) > MAX_PORT)) {
    throw invalidAddress('has an invalid port; in a password, write "/" as %2F and "?" as %3F');
  }
  return parameters;
}

/** The undecoded parameters of a URL, and whether a fragment follows them. */
export function queryOf(text: string): { readonly query: string; readonly hasFragment: boolean } {
  const [read = text.trim(), , , , query = ''] = URL_FORM.exec(text.trim()) ?? [];
  return { query, hasFragment: read !== text.trim() };
}

function urlEntries([, login = '', server = '', path = '', query = '']: RegExpExecArray): Entry[] {
  const [user = '', ...password] = login.split(':');
  const [, bracketed, plain = '', port = ''] = HOST_AND_PORT.exec(server) ?? [];
  return [
    ['user', unescape(user)],
    ['password', unescape(password.join(':'))],
    ['host', unescape(bracketed ?? plain)],
    ['port', port],
    ...new URLSearchParams(query),
    // The path wins over a `dbname` parameter, as in node-postgres.
    ['dbname', unescape(path)],
  ];
}

function keywordEntries(text: string): Entry[] {
  const matches = [...text.matchAll(KEYWORD)];
  const entries = matches.map(([, name = '', quoted, plain = '']): Entry => [
    name,
    (quoted ?? plain).replaceAll(/\\(.)/g, '$1'),
  ]);
  // "Host=db;Password=secret" would otherwise be read, and shown, as one value.
  const hasSemicolons = entries.some(([name, value]) => name !== 'password' && value.includes(';'));
  const isWhole = text !== '' && matches.map(([match]) => match).join('') === text;
  if (!isWhole || hasSemicolons) {
    throw invalidAddress('is not of the form postgres://user:password@host:port/name or "host=… dbname=… user=…"');
  }
  return entries.map(([name, value]) => [name.toLowerCase().replace(/^database$/, 'dbname'), value]);
}
