import { codeOf } from '@latchkey/text';
import { SCHEMA } from '../../schema-names.js';

const NO_TLS = /The server does not support SSL connections/;
const TLS_NOT_ADMITTED = /^28000 .*pg_hba\.conf.*SSL (encryption|on)/;

/** What a server or a pooler responds to a login whose settings it does not accept. */
const REFUSED_SETTING =
  /^(22\w+|42704|42601|42602|55P02|0A000) |^42501 permission denied to set|^08P01 unsupported (startup parameter|options)/;
const CHECK_OPTIONS = 'correct or remove options= and client_encoding= in the database URL, and PGOPTIONS';

/** Each pattern is matched against "<error code> <message>". */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(VERIFY_LEAF|GET_ISSUER))/,
    "the server's TLS certificate is not trusted: add sslrootcert=<file with that certificate or its CA> to the " +
      'database URL (it overrides PGSSLROOTCERT), or use sslmode=no-verify to encrypt without verifying the server',
  ],
  [/^ERR_TLS_CERT_ALTNAME_INVALID/, 'use a host name from the TLS certificate, or sslmode=verify-ca with sslrootcert'],
  [/^CERT_(HAS_EXPIRED|NOT_YET_VALID)/, "renew the server's TLS certificate, or check this machine's clock"],
  [NO_TLS, 'turn TLS on in the server, or use sslmode=disable'],
  [/^28000 .*(no encryption|SSL off)/, 'if the server requires TLS, add sslmode=require to the database URL'],
  [
    /offers no channel binding|channel binding check failed/,
    'channel_binding=require needs TLS up to the server, and a SCRAM password. Otherwise remove it from the database ' +
      'URL and PGCHANNELBINDING, and use sslmode=verify-full',
  ],
  [
    /does not meet require_auth/,
    'change the method in pg_hba.conf, or require_auth in the database URL or PGREQUIREAUTH',
  ],
  [/^CERT_REVOKED/, 'give the server a new TLS certificate'],
  [/^(UNABLE_TO_GET_CRL|CRL_)/, "sslcrl or PGSSLCRL needs a current list from each authority in the server's chain"],
  [/client password must be a/, 'the server needs a password: put it in the database URL, PGPASSWORD or ~/.pgpass'],
  [/^ENOENT connect/, 'no server has a socket there: compare host and port with unix_socket_directories and port'],
  [/^3D000/, 'create it with CREATE DATABASE; each node needs its own'],
  [
    /^42501/,
    `the role needs CONNECT on the database and must own the schema and its tables: have an administrator run ` +
      `CREATE SCHEMA ${SCHEMA} AUTHORIZATION <role> (after GRANT <role> TO CURRENT_USER), or change the owner if the schema exists`,
  ],
];

/** Returns how to fix an error that comes from the server's setup or the address, or null. */
export function setupAdvice(error: unknown): string | null {
  if (!(error instanceof Error)) return null;
  if (isRefusedSetting(error)) return CHECK_OPTIONS;
  return ADVICE.find(([pattern]) => pattern.test(textOf(error)))?.[1] ?? null;
}

/** A statement can fail with the same codes, but only a login's error is fatal. pgbouncer refuses a login with 08P01. */
export function isRefusedSetting(error: Error): boolean {
  const isAtLogin = ('severity' in error && error.severity === 'FATAL') || textOf(error).startsWith('08P01');
  return isAtLogin && REFUSED_SETTING.test(textOf(error));
}

const textOf = (error: Error): string => `${'code' in error ? String(error.code) : ''} ${error.message}`;

/** Whether a server has refused the connection or the role. A missing socket may only mean that it is down. */
export function isSetupMistake(error: unknown): boolean {
  const code = codeOf(error) ?? '';
  return code.startsWith('28') || (code !== 'ENOENT' && setupAdvice(error) !== null);
}

/** Whether the server has no TLS, or pg_hba.conf admits this client only without it. */
export function isTlsUnsupported(error: unknown): boolean {
  return error instanceof Error && (NO_TLS.test(error.message) || TLS_NOT_ADMITTED.test(textOf(error)));
}
