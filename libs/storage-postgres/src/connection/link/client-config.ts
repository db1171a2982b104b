import { readFileSync } from 'node:fs';
import { checkServerIdentity, type ConnectionOptions, type DetailedPeerCertificate } from 'node:tls';
import { decodeText, messageOf } from '@latchkey/text';
import { checkedClient } from './checked-login.js';
import { invalidAddress, type ConnectionParameters } from './connection-string.js';
import type { LinkConfig } from './database-link.js';
import { PROTECTING_PARAMETERS, protectionOf, refuseUnmetProtections } from './protections.js';
import { rootRevocation } from './root-revocation.js';

/** Parameters that node-postgres takes under the same name. */
const PASSED_ON = new Set([
  'user',
  'password',
  'options',
  'application_name',
  'client_encoding',
  'sslnegotiation',
  'query_timeout',
]);
const TLS_FILES = { sslrootcert: 'ca', sslcert: 'cert', sslkey: 'key' } as const;

/** The parameters that a node acts on. */
export const USED_PARAMETERS: ReadonlySet<string> = new Set([
  ...PASSED_ON,
  ...PROTECTING_PARAMETERS,
  ...'host hostaddr port dbname ssl sslpassword uselibpqcompat latchkey_durable_without'.split(' '),
]);

/** What the address leaves out, node-postgres takes from the PG* variables and ~/.pgpass. @throws LogStoreError */
export function clientConfig(parameters: ConnectionParameters): LinkConfig {
  refuseUnmetProtections(parameters);
  const { hostaddr, host = hostaddr, port, dbname } = parameters;
  const needsBinding = protectionOf(parameters, 'channel_binding') === 'require';
  const requireAuth = protectionOf(parameters, 'require_auth');
  return {
    ...Object.fromEntries(Object.entries(parameters).filter(([name]) => PASSED_ON.has(name))),
    host,
    port: port === undefined ? undefined : Number(port),
    database: dbname,
    ...(needsBinding && { enableChannelBinding: true }),
    ...((needsBinding || requireAuth !== undefined) && { Client: checkedClient({ needsBinding, requireAuth }) }),
    // Postgres offers no TLS on a Unix socket, and libpq ignores sslmode there.
    ssl: host?.startsWith('/') === true ? false : tlsOptions(parameters),
  };
}

export function isTlsOptional(parameters: ConnectionParameters): boolean {
  return ['allow', 'prefer'].includes(sslMode(parameters)) && !isTlsRequired(parameters);
}

function sslMode(parameters: ConnectionParameters): string {
  const { sslmode, ssl, sslnegotiation } = parameters;
  if (sslmode !== undefined) return sslmode;
  if ([...Object.keys(TLS_FILES), 'sslcrl'].some((name) => name in parameters)) return 'verify-full';
  if (ssl === 'no-verify') return ssl;
  if (ssl !== undefined) return ssl === '0' || ssl === 'false' ? 'disable' : 'verify-full';
  if (sslnegotiation === 'direct') return 'verify-full';
  // Unlike a file in the address, one in a variable does not make TLS mandatory.
  return process.env['PGSSLMODE'] || (process.env['PGSSLROOTCERT'] === 'system' ? 'verify-full' : 'prefer');
}

/** `requiressl=1` makes TLS mandatory. As in libpq, it adds no check of the certificate. */
function isTlsRequired(parameters: ConnectionParameters): boolean {
  return protectionOf(parameters, 'requiressl') === '1';
}

/** Unlike in libpq, `require` verifies the certificate: node-postgres does, and existing deployments may rely on it. */
function tlsOptions(parameters: ConnectionParameters): ConnectionOptions | false {
  const mode = sslMode(parameters);
  if (mode === 'disable' && parameters['requiressl'] === '1')
    throw invalidAddress('has requiressl=1, but TLS is disabled; use sslmode alone');
  if (mode === 'disable') return false;
  const { sslpassword, uselibpqcompat } = parameters;
  const options: ConnectionOptions = { ...readTlsFiles(parameters), passphrase: sslpassword };
  // Node's own minimum is TLS 1.2.
  if (protectionOf(parameters, 'ssl_min_protocol_version') === 'TLSv1.3') options.minVersion = 'TLSv1.3';
  if (protectionOf(parameters, 'sslcertmode') === 'disable') options.cert = options.key = undefined;
  const verifiesOnlyWithCa = ['allow', 'prefer'].includes(mode) || (mode === 'require' && uselibpqcompat === 'true');
  const hasCa = options.ca !== undefined;
  const trustsSystem = protectionOf(parameters, 'sslrootcert') === 'system';
  if (mode === 'no-verify' || (verifiesOnlyWithCa && !hasCa && !trustsSystem)) {
    if ('sslcrl' in parameters)
      throw invalidAddress('has sslcrl, but its sslmode checks no certificate; use sslmode=verify-full');
    return { ...options, rejectUnauthorized: false };
  }
  // A public authority signs for anyone, so only a private one makes the host name dispensable.
  if (hasCa && (mode === 'verify-ca' || verifiesOnlyWithCa)) options.checkServerIdentity = () => undefined;
  const crlPath = protectionOf(parameters, 'sslcrl');
  return crlPath === undefined ? options : withRevocationLists(options, readRevocationLists(crlPath));
}

function withRevocationLists(options: ConnectionOptions, crl: string[]): ConnectionOptions {
  const checkName = options.checkServerIdentity ?? checkServerIdentity;
  return {
    ...options,
    crl,
    // Node passes the whole chain, although its types name only the first certificate.
    checkServerIdentity: (host, chain) =>
      rootRevocation(chain as DetailedPeerCertificate, crl) ?? checkName(host, chain),
  };
}

function readTlsFiles(parameters: ConnectionParameters): Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> {
  const files: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> = {};
  for (const [name, option] of Object.entries(TLS_FILES)) {
    const path = protectionOf(parameters, name);
    if (path === undefined || (name === 'sslrootcert' && path === 'system')) continue;
    files[option] = readTlsFile(name in parameters ? name : `${name} from PG${name.toUpperCase()}`, path);
  }
  return files;
}

/** Node reads only the first list of a text, and a chain needs one for each authority. */
function readRevocationLists(path: string): string[] {
  const lists = readTlsFile('sslcrl', path).match(/-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g);
  if (lists === null) throw new Error('cannot read sslcrl: the file has no revocation list in PEM format');
  return lists;
}

function readTlsFile(name: string, path: string): string {
  try {
    return decodeText(readFileSync(path));
  } catch (error) {
    throw new Error(`cannot read ${name}: ${messageOf(error)}`, { cause: error });
  }
}
