import { invalidAddress, type ConnectionParameters } from './connection-string.js';

/** A parameter by which libpq protects a connection. */
type Protection = {
  readonly variable: string;
  /** The values that a node meets. Null for all. */
  readonly met: readonly string[] | null;
  readonly advice?: string;
};

const SSL_MODES = ['disable', 'allow', 'prefer', 'no-verify', 'require', 'verify-ca', 'verify-full'];

const PROTECTIONS: Readonly<Record<string, Protection>> = {
  channel_binding: {
    variable: 'PGCHANNELBINDING',
    met: ['disable', 'prefer', 'require'],
    advice: 'use require, prefer or disable',
  },
  gssencmode: { variable: 'PGGSSENCMODE', met: ['disable', 'prefer'], advice: 'use sslmode=verify-full instead' },
  require_auth: { variable: 'PGREQUIREAUTH', met: null },
  requirepeer: { variable: 'PGREQUIREPEER', met: [], advice: "remove it, and restrict the socket's directory" },
  requiressl: { variable: 'PGREQUIRESSL', met: ['0', '1'], advice: 'use sslmode instead' },
  // Its entry may ask for any of the others.
  service: {
    variable: 'PGSERVICE',
    met: [],
    advice: 'pg_service.conf is not read, so put its settings in the address instead',
  },
  ssl_min_protocol_version: {
    variable: 'PGSSLMINPROTOCOLVERSION',
    met: ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'],
    advice: 'use TLSv1.2 or TLSv1.3',
  },
  sslcert: { variable: 'PGSSLCERT', met: null },
  sslcertmode: {
    variable: 'PGSSLCERTMODE',
    met: ['allow', 'disable'],
    advice: 'remove it, and require the certificate in pg_hba.conf',
  },
  sslcrl: { variable: 'PGSSLCRL', met: null },
  sslcrldir: { variable: 'PGSSLCRLDIR', met: [], advice: 'put the lists in one file, and name it in sslcrl instead' },
  sslkey: { variable: 'PGSSLKEY', met: null },
  sslmode: { variable: 'PGSSLMODE', met: SSL_MODES, advice: `use one of ${SSL_MODES.join(', ')}` },
  sslrootcert: { variable: 'PGSSLROOTCERT', met: null },
};

export const PROTECTING_PARAMETERS: readonly string[] = Object.keys(PROTECTIONS);

/** The value in the address, or else in the parameter's variable. */
export const protectionOf = (parameters: ConnectionParameters, name: string): string | undefined =>
  parameters[name] ?? (process.env[PROTECTIONS[name]?.variable ?? ''] || undefined);

/** A connection must not be less protected than its address asks. No message contains a value. @throws LogStoreError */
export function refuseUnmetProtections(parameters: ConnectionParameters): void {
  const misspelt = PROTECTING_PARAMETERS.find((name) =>
    Object.keys(parameters).some((given) => given !== name && given.toLowerCase() === name),
  );
  if (misspelt !== undefined) throw invalidAddress(`has ${misspelt} with capitals; write it in lower case`);
  for (const [name, { variable, met, advice }] of Object.entries(PROTECTIONS)) {
    const value = protectionOf(parameters, name);
    // As in libpq, only the owner of a Unix socket is checked, and no revocation without TLS.
    const isMoot =
      (name === 'requirepeer' && !(parameters['host'] ?? process.env['PGHOST'])?.startsWith('/')) ||
      (name === 'sslcrldir' && protectionOf(parameters, 'sslmode') === 'disable');
    if (value === undefined || met === null || met.includes(value) || isMoot) continue;
    const source = name in parameters ? `has a value of ${name}` : `is completed by a value of ${variable}`;
    throw invalidAddress(`${source} that a node cannot honour; ${advice}`);
  }
}
