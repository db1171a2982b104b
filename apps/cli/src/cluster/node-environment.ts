import { usageError } from '../cli-error.js';
import { SECRET_FILES, type ClusterDescription, type NodeDescription } from './cluster-description.js';
import { environmentName } from './setting-names.js';

export type Environment = Readonly<Record<string, string | undefined>>;

const SETTING = /^LATCHKEY_/;

/** Detects the `LATCHKEY_CLIENT_PORT=tcp://…` that Kubernetes sets for a service named `latchkey-client`. It is not a setting. */
const isServiceAddress = (name: string, value: string): boolean =>
  /^LATCHKEY_\w+_PORT$/.test(name) && value.includes('://');

/** Detects the empty token that Compose passes for an unset variable. It must not turn off the cluster file's authentication. */
const isEmptyToken = (name: string, value: string): boolean =>
  value === '' && name.startsWith('LATCHKEY_BOOTSTRAP_TOKEN');

/** Settings of the command line client, and what it hands to the commands it runs; a node has no use for them. */
const CLIENT_SETTINGS: ReadonlySet<string> = new Set([
  'LATCHKEY_ENDPOINTS',
  'LATCHKEY_TOKEN',
  'LATCHKEY_TOKEN_FILE',
  'LATCHKEY_CA',
  'LATCHKEY_CERT',
  'LATCHKEY_KEY',
  'LATCHKEY_FENCING_TOKEN',
  'LATCHKEY_LOCK_NAME',
]);

/** Secrets that also have a `_FILE` form. Either form in the environment overrides the cluster file. */
const SECRETS: readonly string[] = [
  'LATCHKEY_ENCRYPTION_KEYS',
  'LATCHKEY_BOOTSTRAP_TOKEN',
  'LATCHKEY_PEER_SECRET',
  'LATCHKEY_PREVIOUS_PEER_SECRET',
  'LATCHKEY_DATABASE_URL',
  'LATCHKEY_STORAGE_OPTIONS',
  'LATCHKEY_TRANSPORT_OPTIONS',
];

/** Settings that differ between nodes, so `up` does not pass them on from its environment. */
const OF_ONE_NODE: ReadonlySet<string> = new Set([
  'LATCHKEY_NODE_ID',
  'LATCHKEY_JOIN',
  'LATCHKEY_CLIENT_HOST',
  'LATCHKEY_CLIENT_PORT',
  'LATCHKEY_PEER_HOST',
  'LATCHKEY_PEER_PORT',
  'LATCHKEY_DATABASE_URL',
  'LATCHKEY_DATABASE_URL_FILE',
  'LATCHKEY_DATA_DIR',
]);

/** Settings that define the cluster, which `up` chooses itself. */
const OF_THE_CLUSTER: ReadonlySet<string> = new Set([
  'LATCHKEY_CLUSTER_ID',
  'LATCHKEY_PEERS',
  'LATCHKEY_JOINING_PEERS',
  'LATCHKEY_STORAGE',
  'LATCHKEY_STORAGE_OPTIONS',
  'LATCHKEY_STORAGE_OPTIONS_FILE',
  'LATCHKEY_PEER_SECRET',
  'LATCHKEY_PEER_SECRET_FILE',
]);

/** @throws CliError (usage) when the file does not describe that node. */
export function findNode(description: ClusterDescription, id: string): NodeDescription {
  const node = description.nodes.find((candidate) => candidate.id === id);
  if (node === undefined) {
    const ids = description.nodes.map((known) => known.id).join(', ');
    throw usageError(`the cluster file has no node "${id}" (it has ${ids})`);
  }
  return node;
}

/** The settings of one node, as the server process reads them. */
export function nodeSettings(description: ClusterDescription, node: NodeDescription): Record<string, string> {
  const settings = securitySettings(description, node);
  for (const [name, value] of Object.entries({ ...description.settings, ...node.settings })) {
    settings[environmentName(name)] = value;
  }
  settings['LATCHKEY_NODE_ID'] = node.id;
  settings['LATCHKEY_CLUSTER_ID'] = description.clusterId;
  // An initial member gets the joining nodes separately, so that adding one to the file does not change the initial membership.
  const isPeer = (peer: NodeDescription): boolean => node.join || !peer.join;
  const joining = description.nodes.filter((peer) => !isPeer(peer));
  settings['LATCHKEY_PEERS'] = peerList(description.nodes.filter(isPeer));
  if (joining.length > 0) settings['LATCHKEY_JOINING_PEERS'] = peerList(joining);
  if (node.join) settings['LATCHKEY_JOIN'] = 'true';
  settings['LATCHKEY_CLIENT_HOST'] = node.client.host;
  settings['LATCHKEY_CLIENT_PORT'] = String(node.client.port);
  settings['LATCHKEY_PEER_HOST'] = node.peerListen.host;
  settings['LATCHKEY_PEER_PORT'] = String(node.peerListen.port);
  settings['LATCHKEY_STORAGE'] = description.storageModule ?? description.storage;
  if (description.transport !== undefined) settings['LATCHKEY_TRANSPORT'] = description.transport;
  if (['postgres', 'plugin'].includes(description.storage) && node.databaseUrl !== null) {
    settings['LATCHKEY_DATABASE_URL'] = node.databaseUrl;
  }
  if (node.dataDir !== undefined) settings['LATCHKEY_DATA_DIR'] = node.dataDir;
  if (description.secret.kind === 'inline') settings['LATCHKEY_PEER_SECRET'] = description.secret.value;
  if (description.secret.kind === 'file') settings['LATCHKEY_PEER_SECRET_FILE'] = description.secret.path;
  return settings;
}

const peerList = (nodes: readonly NodeDescription[]): string =>
  nodes.map(({ id, peerUrl }) => `${id}=${peerUrl}`).join(',');

/**
 * The whole environment of `latchkey node`: the file's settings under the caller's environment, which wins.
 * @throws CliError (usage) when neither of them gives what a node cannot start without
 */
export function environmentOfOneNode(
  description: ClusterDescription,
  node: NodeDescription,
  caller: Environment,
): Record<string, string> {
  const settings = nodeSettings(description, node);
  const overrides = inherited(caller, CLIENT_SETTINGS);
  for (const name of SECRETS) {
    if (overrides[name] === undefined && overrides[`${name}_FILE`] === undefined) continue;
    delete settings[name];
    delete settings[`${name}_FILE`];
  }
  const environment = { ...settings, ...overrides };
  if (environment['LATCHKEY_STORAGE'] === 'embedded' && environment['LATCHKEY_DATA_DIR'] === undefined) {
    throw usageError(
      `node ${node.id} has no data directory: give it a dataDir in the cluster file, or set LATCHKEY_DATA_DIR`,
    );
  }
  const hasDatabase = environment['LATCHKEY_DATABASE_URL'] ?? environment['LATCHKEY_DATABASE_URL_FILE'];
  if (environment['LATCHKEY_STORAGE'] === 'postgres' && hasDatabase === undefined) {
    throw usageError(
      `node ${node.id} has no database: give it a databaseUrl in the cluster file, or set LATCHKEY_DATABASE_URL`,
    );
  }
  return environment;
}

/** The environment of a node of `up`. The caller's variables win, except those that identify a node or the cluster. */
export function environmentOfSupervisedNode(
  description: ClusterDescription,
  node: NodeDescription,
  caller: Environment,
): Record<string, string> {
  const notInherited = new Set([...CLIENT_SETTINGS, ...OF_ONE_NODE, ...OF_THE_CLUSTER]);
  // The database is that of `up`, so what the caller's PG* variables demand is meant for another.
  const own = Object.entries(caller).filter(([name]) => description.storage !== 'postgres' || !name.startsWith('PG'));
  return { ...nodeSettings(description, node), ...inherited(Object.fromEntries(own), notInherited) };
}

function inherited(caller: Environment, except: ReadonlySet<string>): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const [name, value] of Object.entries(caller)) {
    if (value === undefined || isServiceAddress(name, value) || isEmptyToken(name, value)) continue;
    if (SETTING.test(name) && except.has(name)) continue;
    environment[name] = value;
  }
  return environment;
}

/** One certificate serves both ports of a node. */
function securitySettings(cluster: ClusterDescription, node: NodeDescription): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [field, variable] of SECRET_FILES) if (cluster[field] !== undefined) settings[variable] = cluster[field];
  if (cluster.tls === undefined || node.tls === undefined) return settings;
  for (const [port, mode] of Object.entries({ CLIENT: cluster.tls.clientMode, PEER: cluster.tls.peerMode })) {
    settings[`LATCHKEY_${port}_TLS_CERT_FILE`] = node.tls.certFile;
    settings[`LATCHKEY_${port}_TLS_KEY_FILE`] = node.tls.keyFile;
    settings[`LATCHKEY_${port}_TLS_CA_FILE`] = cluster.tls.caFile;
    settings[`LATCHKEY_${port}_TLS_MODE`] = mode;
  }
  return settings;
}
