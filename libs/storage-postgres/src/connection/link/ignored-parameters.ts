import { parseConnectionString, queryOf, type ConnectionParameters } from './connection-string.js';
import { USED_PARAMETERS } from './client-config.js';

type Variables = Readonly<Partial<Record<string, string>>>;

/** A parameter of libpq that a node does not act on. */
type Unused = {
  readonly variable?: string;
  /** The values that ask for what a node does anyway. */
  readonly met?: readonly string[];
  readonly advice?: string;
};

const UNUSED: ReadonlyMap<string, Unused> = new Map(
  Object.entries({
    connect_timeout: { variable: 'PGCONNECT_TIMEOUT', met: ['10'], advice: 'a node waits for 10 s' },
    keepalives: { met: ['1'] },
    load_balance_hosts: { variable: 'PGLOADBALANCEHOSTS', met: ['disable'] },
    passfile: { advice: 'set PGPASSFILE instead' },
    ssl_max_protocol_version: { variable: 'PGSSLMAXPROTOCOLVERSION', met: ['TLSv1.3'] },
    sslcompression: { met: ['0'] },
    sslsni: { variable: 'PGSSLSNI', met: ['1'] },
    target_session_attrs: { variable: 'PGTARGETSESSIONATTRS', met: ['any', 'read-write', 'primary'] },
    // Prisma's.
    schema: { met: ['latchkey'], advice: 'the tables are always in the schema latchkey' },
  }),
);

/** Anything else may be part of a password that was not escaped. */
const SHOWN_NAME = /^[a-z][a-z_-]{0,39}$/i;
const SETTING_IN_OPTIONS = /(?:^|\s)(?:-c\s*|--)([\w-]+)=/g;

/**
 * Says where a node does not do what libpq would do with this address and these variables. No message contains a value.
 * @param ownSettings the settings that a node chooses for its sessions
 */
export function ignoredParameters(url: string, variables: Variables, ownSettings: readonly string[]): string[] {
  const parameters = parseConnectionString(url);
  const options = parameters['options'] ?? variables['PGOPTIONS'] ?? '';
  const replaced = [...options.matchAll(SETTING_IN_OPTIONS)]
    .map(([, name = '']) => name.replaceAll('-', '_').toLowerCase())
    .filter((name) => ownSettings.includes(name));
  return [
    ...unusedParameters(parameters),
    ...unusedVariables(parameters, variables),
    ...replaced.map((name) => `the option ${name} has no effect, because a node sets its own; remove it`),
    ...otherReadings(url, parameters),
  ];
}

function unusedParameters(parameters: ConnectionParameters): string[] {
  return Object.entries(parameters).flatMap(([name, value = '']) => {
    const { met = [], advice } = UNUSED.get(name) ?? {};
    if (USED_PARAMETERS.has(name) || met.includes(value)) return [];
    return ignored(`${SHOWN_NAME.test(name) ? name : 'an unknown parameter'} in the database URL`, advice);
  });
}

function unusedVariables(parameters: ConnectionParameters, variables: Variables): string[] {
  const { PGHOSTADDR: address = '' } = variables;
  const messages = [...UNUSED].flatMap(([name, { variable = '', met = [], advice }]) => {
    const value = variables[variable] ?? '';
    return value === '' || met.includes(value) || name in parameters ? [] : ignored(variable, advice);
  });
  if (address !== '') messages.push(ignored('PGHOSTADDR', 'put the address in the database URL'));
  return messages;
}

/** Where a node reads the address as node-postgres does. Deployments rely on that. */
function otherReadings(url: string, parameters: ConnectionParameters): string[] {
  const { host, hostaddr, dbname } = parameters;
  const { query, hasFragment } = queryOf(url);
  const findings: readonly (readonly [boolean, string])[] = [
    [
      hostaddr !== undefined && host !== undefined && host !== hostaddr,
      ignored('hostaddr in the database URL', 'a node connects to the host'),
    ],
    [
      (new URLSearchParams(query).get('dbname') || dbname) !== dbname,
      ignored('dbname in the database URL', 'the path names the database'),
    ],
    [query.includes('+'), 'a "+" in the parameters of the database URL is read as a space; write %20 or %2B'],
    [hasFragment, ignored('what follows "#" in the database URL', 'write "#" as %23')],
  ];
  return findings.filter(([applies]) => applies).map(([, message]) => message);
}

const ignored = (subject: string, advice?: string): string =>
  `${subject} is ignored${advice === undefined ? '' : `: ${advice}`}`;
