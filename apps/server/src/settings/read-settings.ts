import { readFileSync } from 'node:fs';
import { validateSync } from 'class-validator';
import { MAX_VOTERS, nodeId } from '@latchkey/raft';
import { codeOf, decodeText, NotText } from '@latchkey/text';
import type { PluginFactories } from '../plugins/plugin.js';
import { isLoopback, listenHost, urlHost } from './addresses.js';
import { parseAllowedOrigins } from './allowed-origins.js';
import { Environment, FOREIGN_VARIABLES, SECRET_VARIABLES, type VariableName } from './environment.js';
import { parseLogLevels, parsePeers } from './list-settings.js';
import { readAdapters } from './plugin-settings.js';
import { SecretFiles } from './secret-files.js';
import type { NodeSettings } from './settings.js';
import { SettingsError } from './settings-error.js';
import { readStandby } from './standby-settings.js';
import { readTransportSecurity } from './tls-settings.js';
import { readEncryptionKeys } from './encryption-keys.js';

/** A leader must be heard several times within an election timeout, or one late packet costs an election. */
const MIN_HEARTBEATS_PER_ELECTION_TIMEOUT = 3;

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Matches the variables that Kubernetes sets in every container for the services of its namespace. A service named
 * `latchkey` or `latchkey-client` gives names like ours, even LATCHKEY_CLIENT_PORT, with an address in place of a port.
 */
const SERVICE_VARIABLE = /_SERVICE_(HOST|PORT)(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/;
const isServiceAddress = (name: string, value = ''): boolean => name.endsWith('_PORT') && /^\w+:\/\//.test(value);

/**
 * Reads the node's settings from its environment.
 * @throws SettingsError for the first wrong variable, including an unknown one, because a typo would otherwise go
 * unnoticed
 */
export function readSettings(variables: Variables, factories: PluginFactories = {}): NodeSettings {
  refuseUnknown(variables);
  const environment = new Environment();
  for (const name of variableNames(environment)) assign(environment, name, valueOf(variables, name));
  const [problem] = validateSync(environment, { stopAtFirstError: true });
  if (problem !== undefined)
    throw new SettingsError(problem.property, Object.values(problem.constraints ?? {})[0] ?? 'is not valid');
  // A secret that failed to mount must not leave the cluster open.
  if (environment.LATCHKEY_BOOTSTRAP_TOKEN === '' && variables['LATCHKEY_BOOTSTRAP_TOKEN_FILE'])
    throw new SettingsError('LATCHKEY_BOOTSTRAP_TOKEN_FILE', `${variables['LATCHKEY_BOOTSTRAP_TOKEN_FILE']} is empty`);
  const settings = checkTogether(environment, factories);
  const keys = readEncryptionKeys(environment.LATCHKEY_ENCRYPTION_KEYS, variables['LATCHKEY_ENCRYPTION_KEYS_FILE']);
  const databaseUrlFile = variables['LATCHKEY_DATABASE_URL_FILE'];
  const listensBeyondLoopback = !isLoopback(settings.clientHost);
  return {
    ...settings,
    ...(databaseUrlFile && { databaseUrlFile }),
    ...(environment.LATCHKEY_TRUST_FILE && { trustFile: environment.LATCHKEY_TRUST_FILE }),
    ...readStandby(environment, settings),
    listensBeyondLoopback,
    // Mutual TLS admits only clients with a certificate.
    requiresAuth: listensBeyondLoopback && environment.LATCHKEY_AUTH !== 'off' && settings.clientTls?.mode !== 'mutual',
    ...keys,
    secretFiles: new SecretFiles(variables, keys.encryptionKeys),
  };
}

function checkTogether(environment: Environment, factories: PluginFactories): NodeSettings {
  const ownId = nodeId(environment.LATCHKEY_NODE_ID);
  const { storage, transport } = readAdapters(environment, factories);
  const listed = parsePeers(environment.LATCHKEY_PEERS);
  const ownUrl = `http://${urlHost(environment.LATCHKEY_PEER_HOST)}:${environment.LATCHKEY_PEER_PORT}`;
  const peers = listed.size === 0 ? new Map([[ownId, ownUrl]]) : listed;
  if (!peers.has(ownId)) throw new SettingsError('LATCHKEY_PEERS', `this node, ${ownId}, is not among them`);
  const join = environment.LATCHKEY_JOIN === 'true';
  if (join && peers.size === 1)
    throw new SettingsError(
      'LATCHKEY_PEERS',
      'must name a member of the cluster to join, besides this node (the last member that is left needs no LATCHKEY_JOIN)',
    );
  if (!join && peers.size > MAX_VOTERS)
    throw new SettingsError('LATCHKEY_PEERS', `a cluster has at most ${MAX_VOTERS} voters, not ${peers.size}`);
  const joiningPeers = new Map(parsePeers(environment.LATCHKEY_JOINING_PEERS, 'LATCHKEY_JOINING_PEERS'));
  for (const id of peers.keys()) joiningPeers.delete(id);
  if (transport === 'socketio' && peers.size + joiningPeers.size > 1 && environment.LATCHKEY_PEER_SECRET === '')
    throw new SettingsError(
      'LATCHKEY_PEER_SECRET',
      'is needed by a cluster of several nodes (or LATCHKEY_PEER_SECRET_FILE)',
    );
  if (storage === 'postgres' && environment.LATCHKEY_DATABASE_URL === '')
    throw new SettingsError('LATCHKEY_DATABASE_URL', 'is needed unless LATCHKEY_STORAGE is memory or embedded');
  if (storage === 'embedded' && environment.LATCHKEY_DATA_DIR === '')
    throw new SettingsError('LATCHKEY_DATA_DIR', 'is needed when LATCHKEY_STORAGE is embedded');
  if (
    environment.LATCHKEY_ELECTION_TIMEOUT_MS <
    environment.LATCHKEY_HEARTBEAT_MS * MIN_HEARTBEATS_PER_ELECTION_TIMEOUT
  )
    throw new SettingsError(
      'LATCHKEY_ELECTION_TIMEOUT_MS',
      `must be at least ${MIN_HEARTBEATS_PER_ELECTION_TIMEOUT} times LATCHKEY_HEARTBEAT_MS`,
    );
  return {
    nodeId: ownId,
    clusterId: environment.LATCHKEY_CLUSTER_ID,
    peers,
    joiningPeers,
    join,
    clientHost: listenHost(environment.LATCHKEY_CLIENT_HOST, 'LATCHKEY_CLIENT_HOST'),
    clientPort: environment.LATCHKEY_CLIENT_PORT,
    maxConnections: environment.LATCHKEY_MAX_CONNECTIONS,
    identityLimits: identityLimitsOf(environment),
    maxEventStreams: environment.LATCHKEY_MAX_EVENT_STREAMS,
    allowedOrigins: parseAllowedOrigins(environment.LATCHKEY_ALLOWED_ORIGINS),
    peerHost: listenHost(environment.LATCHKEY_PEER_HOST, 'LATCHKEY_PEER_HOST'),
    peerPort: environment.LATCHKEY_PEER_PORT,
    storage,
    transport,
    databaseUrl: storage === 'postgres' || typeof storage === 'object' ? environment.LATCHKEY_DATABASE_URL : '',
    dataDir: environment.LATCHKEY_DATA_DIR,
    ...readTransportSecurity(environment, transport === 'socketio'),
    bootstrapToken: environment.LATCHKEY_BOOTSTRAP_TOKEN,
    recoveryToken: environment.LATCHKEY_RECOVERY_TOKEN,
    heartbeatMs: environment.LATCHKEY_HEARTBEAT_MS,
    electionTimeoutMs: environment.LATCHKEY_ELECTION_TIMEOUT_MS,
    snapshotEntries: environment.LATCHKEY_SNAPSHOT_ENTRIES,
    historyRevisions: environment.LATCHKEY_HISTORY_REVISIONS,
    historyMaxAgeMs: environment.LATCHKEY_HISTORY_MAX_AGE_MS,
    historyMemoryBytes: environment.LATCHKEY_HISTORY_MEMORY_BYTES,
    quotaBytes: environment.LATCHKEY_QUOTA_BYTES,
    maxClusterVersion: environment.LATCHKEY_MAX_CLUSTER_VERSION,
    verifyIntervalMs: environment.LATCHKEY_VERIFY_INTERVAL_MS,
    maxValueBytes: environment.LATCHKEY_MAX_VALUE_BYTES,
    longHolds: prefixesOf(environment.LATCHKEY_LONG_HOLDS),
    logLevels: parseLogLevels(environment.LATCHKEY_LOG_LEVEL),
  };
}

/** An empty prefix, as after a trailing comma, would match every name. */
const prefixesOf = (list: string): string[] => list.split(',').flatMap((prefix) => prefix.trim() || []);

function refuseUnknown(variables: Variables): void {
  const known = new Set<string>([...variableNames(new Environment()), ...FOREIGN_VARIABLES]);
  for (const name of SECRET_VARIABLES) known.add(`${name}_FILE`);
  const isOurs = ([name, value]: readonly [string, string | undefined]): boolean =>
    name.startsWith('LATCHKEY_') && !SERVICE_VARIABLE.test(name) && !isServiceAddress(name, value);
  for (const [name] of Object.entries(variables).filter(isOurs))
    if (!known.has(name)) throw new SettingsError(name, 'no such setting');
}

// Object.keys gives strings; the class has exactly these fields.
const variableNames = (environment: Environment): VariableName[] => Object.keys(environment) as VariableName[];

/** An empty variable counts as one that is not set, as in a compose file. */
function valueOf(variables: Variables, name: VariableName): string | undefined {
  const direct = variables[name];
  if (isServiceAddress(name, direct)) return undefined;
  const file = SECRET_VARIABLES.includes(name) ? variables[`${name}_FILE`] : undefined;
  if (direct !== undefined && direct !== '') {
    if (file !== undefined && file !== '') throw new SettingsError(name, `is given twice, also as ${name}_FILE`);
    // Another directory would start empty.
    if (name === 'LATCHKEY_DATA_DIR' && direct.endsWith('\r'))
      throw new SettingsError(name, 'ends with a carriage return; save the file that sets it with LF line ends');
    return direct;
  }
  if (file === undefined || file === '') return undefined;
  try {
    return decodeText(readFileSync(file)).trim();
  } catch (error) {
    if (error instanceof NotText) throw new SettingsError(`${name}_FILE`, `${JSON.stringify(file)}: ${error.message}`);
    const code = codeOf(error) === null ? '' : ` (${codeOf(error)})`;
    throw new SettingsError(`${name}_FILE`, `cannot read ${JSON.stringify(file)}${code}`);
  }
}

function assign(environment: Environment, name: VariableName, text: string | undefined): void {
  if (text === undefined) return;
  const isNumber = typeof environment[name] === 'number';
  // NaN fails the integer check, with the variable's own message.
  Object.assign(environment, { [name]: isNumber ? (/^\d{1,15}$/.test(text) ? Number(text) : Number.NaN) : text });
}

function identityLimitsOf(environment: Environment): NonNullable<NodeSettings['identityLimits']> {
  return {
    connections: environment.LATCHKEY_IDENTITY_MAX_CONNECTIONS,
    leases: environment.LATCHKEY_IDENTITY_MAX_LEASES,
    watches: environment.LATCHKEY_IDENTITY_MAX_WATCHES,
    reports: environment.LATCHKEY_IDENTITY_MAX_REPORTS,
    requestRate: environment.LATCHKEY_IDENTITY_MAX_REQUEST_RATE,
    unauthenticatedConnections: environment.LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS,
  };
}
