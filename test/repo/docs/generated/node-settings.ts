import { usageError } from '../../../../apps/cli/src/cli-error.js';
import { assertSettingNames } from '../../../../apps/cli/src/cluster/setting-names.js';
import { SECRET_VARIABLES, type VariableName } from '../../../../apps/server/src/settings/environment.js';
import { MAX_HISTORY_BYTES } from '../../../../libs/node-service/src/assembly/create-node-service.js';
import { MAX_VOTERS } from '../../../../libs/raft/src/membership/membership.js';
import { defaults, size, time } from './figures.js';
import { code, table } from './markdown.js';

/** `field` is the setting's own field in the cluster file. A setting without one goes under `settings`. */
type Setting = readonly [meaning: string, field?: string];

const TLS = '[TLS](security.md#tls-settings)';

const GROUPS: Readonly<Record<string, Partial<Record<VariableName, Setting>>>> = {
  'Identity and addresses': {
    LATCHKEY_NODE_ID: ['Id of this node', 'nodes[].id'],
    LATCHKEY_CLUSTER_ID: ['Name of the cluster', 'clusterId'],
    LATCHKEY_PEERS: [
      `Up to ${MAX_VOTERS} initial members, including this node: \`n1=http://10.0.0.1:7401,n2=…\``,
      'nodes[].peerUrl',
    ],
    LATCHKEY_JOIN: ['This node [joins an existing cluster](membership.md#a-node-that-joins)', 'nodes[].join'],
    LATCHKEY_JOINING_PEERS: [
      'On an initial member: the nodes that [join later](membership.md#a-node-that-joins)',
      'nodes[].join',
    ],
    LATCHKEY_STANDBY: ["Processes that share this node's database [stand by](standbys.md) for each other"],
    LATCHKEY_ADVERTISE_ADDRESS: [
      '`host` or `host:port` at which standbys reach this process, if not at its own addresses',
    ],
    LATCHKEY_CLIENT_HOST: ['Address on which the node listens for clients', 'nodes[].client.host'],
    LATCHKEY_CLIENT_PORT: ['Port for clients', 'nodes[].client.port'],
    LATCHKEY_PEER_HOST: ['Address on which the node listens for peers', 'nodes[].peerListen.host'],
    LATCHKEY_PEER_PORT: ['Port for peers', 'nodes[].peerListen.port'],
  },
  'Storage and transport': {
    LATCHKEY_STORAGE: ['`postgres`, `embedded`, `memory` or a [plug-in](plugins.md)', 'storage'],
    LATCHKEY_DATABASE_URL: [
      "The node's own [database](stores.md#addresses); required for `postgres`",
      'nodes[].databaseUrl',
    ],
    LATCHKEY_DATA_DIR: ['Directory of the store; required for `embedded`', 'nodes[].dataDir'],
    LATCHKEY_STORAGE_OPTIONS: ['A JSON object for the storage plug-in', 'storageOptions'],
    LATCHKEY_TRANSPORT: ['How peers communicate: `socketio` or a plug-in', 'transport'],
    LATCHKEY_TRANSPORT_OPTIONS: ['A JSON object for the transport plug-in', 'transportOptions'],
  },
  'Secrets and TLS': {
    LATCHKEY_PEER_SECRET: [
      'Authenticates peers; 16 to 1,024 characters, required for more than one node',
      'secret or secretFile',
    ],
    LATCHKEY_PREVIOUS_PEER_SECRET: [
      'Also accepted during a [rotation](../operate/rotate-peer-secret.md)',
      'previousSecretFile',
    ],
    LATCHKEY_AUTH: ['`off` lets a node without authentication listen beyond loopback'],
    LATCHKEY_BOOTSTRAP_TOKEN: [
      '[Turns authentication on](permissions.md#bootstrap-and-recovery) with this admin token',
      'bootstrapTokenFile',
    ],
    LATCHKEY_RECOVERY_TOKEN: ['[Replaces a lost admin token](permissions.md#bootstrap-and-recovery)'],
    LATCHKEY_TRUST_FILE: ['The rules by which callers [sign in](sign-in.md) with a JWT'],
    LATCHKEY_ENCRYPTION_KEYS: ['Keys for [secret settings](../operate/encryption-keys.md)', 'encryptionKeysFile'],
    LATCHKEY_CLIENT_TLS_CERT_FILE: [`Certificate that turns on ${TLS} for the client port`, 'nodes[].tls.certFile'],
    LATCHKEY_CLIENT_TLS_KEY_FILE: ['Private key of that certificate', 'nodes[].tls.keyFile'],
    LATCHKEY_CLIENT_TLS_CA_FILE: ['CA that client certificates are verified against', 'tls.caFile'],
    LATCHKEY_CLIENT_TLS_MODE: [
      '`optional`, `required` or `mutual`. If unset, `mutual` with a CA and `required` without',
      'tls.clientMode',
    ],
    LATCHKEY_PEER_TLS_CERT_FILE: [`Certificate that turns on ${TLS} between peers`, 'nodes[].tls.certFile'],
    LATCHKEY_PEER_TLS_KEY_FILE: ['Private key of that certificate', 'nodes[].tls.keyFile'],
    LATCHKEY_PEER_TLS_CA_FILE: ["CA that the peers' certificates are verified against", 'tls.caFile'],
    LATCHKEY_PEER_TLS_MODE: ['`optional` or, if unset, `required`', 'tls.peerMode'],
    LATCHKEY_ALLOWED_ORIGINS: ['Comma-separated origins of the [web pages](http.md#browsers) that may use the node'],
  },
  'Replication, history and logging': {
    LATCHKEY_HEARTBEAT_MS: [
      "Time between the leader's heartbeats. Keep it equal on all nodes, and raise it on slow links",
    ],
    LATCHKEY_ELECTION_TIMEOUT_MS: [
      'Silence of the leader that starts an election, or more during a slow transfer; at least three heartbeats, and equal on all nodes',
    ],
    LATCHKEY_SNAPSHOT_ENTRIES: ['Log entries between checkpoints'],
    LATCHKEY_HISTORY_REVISIONS: [`Revisions retained, up to ${size(MAX_HISTORY_BYTES).text}; 0 lifts both limits`],
    LATCHKEY_HISTORY_MAX_AGE_MS: ['Age of retained history; 0 for no limit'],
    LATCHKEY_HISTORY_MEMORY_BYTES: ['Memory for historical values; the rest is read from the store'],
    LATCHKEY_VERIFY_INTERVAL_MS: ['Pause between passes of the store scrub; 0 disables it'],
    LATCHKEY_MAX_CLUSTER_VERSION: [
      'At least 9. Holds the cluster version back, which keeps a [rollback](../operate/upgrading.md#roll-back) possible',
    ],
    LATCHKEY_LONG_HOLDS: [
      'Comma-separated prefixes of locks that are held for long on purpose, and so are no [problem](problems.md)',
    ],
    LATCHKEY_LOG_LEVEL: ['Overall or per component: `info,raft=debug`'],
  },
  Limits: {
    LATCHKEY_QUOTA_BYTES: ['[Storage quota](../operate/quota.md) of the cluster; 0 is unlimited'],
    LATCHKEY_MAX_VALUE_BYTES: ['Maximum value size; can only be lowered'],
    LATCHKEY_MAX_CONNECTIONS: ['[Client connections](overload.md#connections) per node'],
    LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS: [
      '[Connections without credentials](overload.md#unauthenticated-connections) per node, while authentication is on',
    ],
    LATCHKEY_MAX_EVENT_STREAMS: ['Server-sent event streams and Socket.IO API watches per node'],
    LATCHKEY_IDENTITY_MAX_CONNECTIONS: [
      'Connections [per identity](overload.md#limits-per-identity) and node; 0 is unlimited',
    ],
    LATCHKEY_IDENTITY_MAX_LEASES: ['Leases per identity, in the whole cluster; 0 is unlimited'],
    LATCHKEY_IDENTITY_MAX_REPORTS: ['Reports of live objects per identity, in the whole cluster; 0 is unlimited'],
    LATCHKEY_IDENTITY_MAX_WATCHES: ['Watches per identity and node; 0 is unlimited'],
    LATCHKEY_IDENTITY_MAX_REQUEST_RATE: ['Requests per second, per identity and node; 0 is unlimited'],
  },
};

/** @throws CliError if the cluster file refuses the setting under `settings` */
function underSettings(name: VariableName): string {
  const key = name
    .replace('LATCHKEY_', '')
    .toLowerCase()
    .replace(/_(\w)/g, (_match, letter: string) => letter.toUpperCase());
  assertSettingNames({ [key]: '' }, (_key, problem) => usageError(`${name} ${problem}; give its field in GROUPS`));
  return `settings.${key}`;
}

/** As it would be typed, and a long number also in a larger unit. */
function defaultOf(name: VariableName): string {
  const value = defaults[name];
  if (typeof value === 'string') return value === '' ? '' : code(value);
  if (name.endsWith('_BYTES')) return `\`${value}\` (${size(value).text})`;
  return name.endsWith('_MS') && value >= 1_000 ? `\`${value}\` (${time(value).text})` : `\`${value}\``;
}

function rowOf(name: VariableName, [meaning, field]: Setting): string[] {
  const variable = code(name) + (SECRET_VARIABLES.includes(name) ? ' or `_FILE`' : '');
  return [variable, (field ?? underSettings(name)).split(' or ').map(code).join(' or '), defaultOf(name), meaning];
}

/** @throws Error if one of the variables has no description */
export function settingsReference(variables: readonly string[] = Object.keys(defaults)): string {
  const missing = variables.filter((name) => !Object.values(GROUPS).some((group) => name in group));
  if (missing.length > 0)
    throw new Error(`describe ${missing.join(', ')} in test/repo/docs/generated/node-settings.ts`);
  return Object.entries(GROUPS)
    .map(([title, group]) => {
      const rows = (Object.entries(group) as [VariableName, Setting][]).map(([name, setting]) => rowOf(name, setting));
      return `### ${title}\n\n${table(['Variable', 'In the cluster file', 'Default', 'Meaning'], rows)}`;
    })
    .join('\n\n');
}
