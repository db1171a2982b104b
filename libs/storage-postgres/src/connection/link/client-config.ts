import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { decodeText, messageOf } from '@latchkey/text';
import { BoundClient } from './channel-binding.js';
import { invalidAddress, type ConnectionParameters } from './connection-string.js';
import type { LinkConfig } from './database-link.js';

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
export const SSL_MODES = ['disable', 'allow', 'prefer', 'no-verify', 'require', 'verify-ca', 'verify-full'];
const TLS_FILES = { sslrootcert: 'ca', sslcert: 'cert', sslkey: 'key' } as const;

/** The parameters that a node acts on. */
export const USED_PARAMETERS: ReadonlySet<string> = new Set([
  ...PASSED_ON,
  ...Object.keys(TLS_FILES),
  ...'host hostaddr port dbname ssl sslmode sslpassword uselibpqcompat latchkey_durable_without'.split(' '),
]);

/** What the address leaves out, node-postgres takes from the PG* variables and ~/.pgpass. @throws LogStoreError */
export function clientConfig(parameters: ConnectionParameters): LinkConfig {
  const {
    hostaddr,
    host = hostaddr,
    port,
    dbname,
    channel_binding: binding = process.env['PGCHANNELBINDING'],
  } = parameters;
  return {
    ...Object.fromEntries(Object.entries(parameters).filter(([name]) => PASSED_ON.has(name))),
    host,
    port: port === undefined ? undefined : Number(port),
    database: dbname,
    ...(binding === 'require' && { enableChannelBinding: true, Client: BoundClient }),
    // Postgres offers no TLS on a Unix socket, and libpq ignores sslmode there.
    ssl: host?.startsWith('/') === true ? false : tlsOptions(parameters),
  };
}

export function isTlsOptional(parameters: ConnectionParameters): boolean {
  return ['allow', 'prefer'].includes(sslMode(parameters));
}

/** Adds the files of PGSSLROOTCERT, PGSSLCERT and PGSSLKEY. Unlike a file in the address, they do not make TLS mandatory. */
export function tlsFilesFromVariables(parameters: ConnectionParameters): {
  readonly variables: readonly string[];
  readonly withFiles: ConnectionParameters;
} {
  const variableOf = (name: string): string => `PG${name.toUpperCase()}`;
  const names = Object.keys(TLS_FILES).filter((name) => !(name in parameters) && process.env[variableOf(name)]);
  const files = Object.fromEntries(names.map((name) => [name, process.env[variableOf(name)]]));
  return { variables: names.map(variableOf), withFiles: { ...parameters, ...files, sslmode: sslMode(parameters) } };
}

function sslMode(parameters: ConnectionParameters): string {
  const { sslmode, ssl, sslnegotiation } = parameters;
  if (sslmode !== undefined) return sslmode;
  if (Object.keys(TLS_FILES).some((name) => name in parameters)) return 'verify-full';
  if (ssl === 'no-verify') return ssl;
  if (ssl !== undefined) return ssl === '0' || ssl === 'false' ? 'disable' : 'verify-full';
  if (sslnegotiation === 'direct') return 'verify-full';
  return SSL_MODES.find((mode) => mode === process.env['PGSSLMODE']) ?? 'prefer';
}

/** Unlike in libpq, `require` verifies the certificate: node-postgres does, and existing deployments may rely on it. */
function tlsOptions(parameters: ConnectionParameters): ConnectionOptions | false {
  const mode = sslMode(parameters);
  if (!SSL_MODES.includes(mode)) throw invalidAddress(`has an unknown sslmode; use one of ${SSL_MODES.join(', ')}`);
  if (mode === 'disable') return false;
  const { sslpassword, uselibpqcompat } = parameters;
  const options = { ...readTlsFiles(parameters), passphrase: sslpassword };
  const verifiesOnlyWithCa = isTlsOptional(parameters) || (mode === 'require' && uselibpqcompat === 'true');
  const hasCa = options.ca !== undefined;
  if (mode === 'no-verify' || (verifiesOnlyWithCa && !hasCa)) return { ...options, rejectUnauthorized: false };
  // A public authority signs for anyone, so only a private one makes the host name dispensable.
  if (hasCa && (mode === 'verify-ca' || verifiesOnlyWithCa))
    return { ...options, checkServerIdentity: () => undefined };
  return options;
}

function readTlsFiles(parameters: ConnectionParameters): Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> {
  const files: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> = {};
  for (const [name, option] of Object.entries(TLS_FILES)) {
    const path = parameters[name];
    if (path === undefined || (name === 'sslrootcert' && path === 'system')) continue;
    try {
      files[option] = decodeText(readFileSync(path));
    } catch (error) {
      throw new Error(`cannot read ${name}: ${messageOf(error)}`, {
        cause: error,
      });
    }
  }
  return files;
}
