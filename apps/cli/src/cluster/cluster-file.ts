import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { stringify } from 'yaml';
import { codeOf, decodeText, NotText } from '@latchkey/text';
import { messageOf, usageError } from '../cli-error.js';
import {
  SECRET_FILES,
  STORAGE_KINDS,
  type ClusterDescription,
  type ClusterSecurity,
  type NodeDescription,
  type NodeSettings,
  type PeerSecret,
} from './cluster-description.js';
import {
  below,
  checkFields,
  ClusterFields,
  ClusterTlsFields,
  fieldError,
  mappingAt,
  NodeFields,
  NodeTlsFields,
  type Place,
} from './cluster-fields.js';
import { parseYaml } from './cluster-yaml.js';
import { listenerOf, readListener, readPeerUrl } from './node-addresses.js';
import { assertSettingNames } from './setting-names.js';
import { isStdin, refuseEmptyPath } from '../files/path-arguments.js';

const DEFAULT_CLIENT = { host: '127.0.0.1', port: 7301 };
/** Hosts in a database URL that mean the node's own machine. The empty host is a Unix socket. */
const LOCAL_HOSTS: ReadonlySet<string> = new Set(['', 'localhost', '127.0.0.1', '[::1]', '::1']);
const HOST_PARAMETER = /(?:^|[?&\s])host(?:addr)?\s*=\s*'?([^&\s']*)/;
const URL_HOST = /:\/\/(?:[^/]*@)?(\[[^\]]*\]|[^:/?]*)/;

/** @throws CliError (usage) when the file is missing or says something wrong, naming the field. */
export function readClusterFile(path: string, warn?: (message: string) => void): ClusterDescription {
  refuseEmptyPath(path);
  let text: string;
  try {
    text = decodeText(readFileSync(isStdin(path) ? 0 : path));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') throw usageError(`cluster file not found: ${path}`);
    if (error instanceof NotText) throw usageError(`${path}:${error.line}: ${error.message}`);
    throw usageError(`cannot read the cluster file ${path}: ${messageOf(error)}`);
  }
  return parseClusterFile(text, path, warn);
}

/** `path` names the file in messages; its folder is where a relative `secretFile` or `dataDir` starts from. */
export function parseClusterFile(
  text: string,
  path: string,
  warn: (message: string) => void = () => undefined,
): ClusterDescription {
  const file: Place = { file: path, path: '' };
  const fields = checkFields(ClusterFields, parseYaml(text, path, warn), file);
  const description: ClusterDescription = {
    clusterId: fields.clusterId,
    secret: readSecret(fields, file),
    ...readSecurity(fields, file),
    ...readAdapters(fields, file),
    settings: readSettings(fields, file),
    nodes: fields.nodes.map((node, index) => readNode(node, below(file, `nodes[${index}]`), fields)),
  };
  refuseDuplicates(file, description.nodes);
  refuseJoiningNobody(file, description.nodes);
  return description;
}

const absolute = (path: string, { file }: Place): string => resolve(dirname(file), path);

function readSecret({ secret, secretFile }: ClusterFields, file: Place): PeerSecret {
  if (secretFile === undefined) return secret === undefined ? { kind: 'absent' } : { kind: 'inline', value: secret };
  if (secret !== undefined) throw fieldError(file, 'secret', 'give either secret or secretFile, not both');
  return { kind: 'file', path: absolute(secretFile, file) };
}

/** Reads `tls` and the paths of the secrets. The node reads the files, so a machine needs only its own. */
function readSecurity(fields: ClusterFields, file: Place): ClusterSecurity {
  const secrets: Record<string, string> = {};
  for (const [name] of SECRET_FILES) if (fields[name] !== undefined) secrets[name] = absolute(fields[name], file);
  if (fields.tls === undefined) return secrets;
  const tls = checkFields(ClusterTlsFields, fields.tls, below(file, 'tls'));
  const { clientMode = 'mutual', peerMode = 'required' } = tls;
  return { ...secrets, tls: { caFile: absolute(tls.caFile, file), clientMode, peerMode } };
}

/** The node loads the modules, and reports one that is missing. */
function readAdapters(
  { storage: name = 'postgres', transport }: ClusterFields,
  file: Place,
): Pick<ClusterDescription, 'storage' | 'storageModule' | 'transport'> {
  const locate = (specifier: string): string => (specifier.startsWith('.') ? absolute(specifier, file) : specifier);
  const storage = STORAGE_KINDS.find((kind) => kind === name);
  return {
    ...(storage === undefined ? { storage: 'plugin', storageModule: locate(name) } : { storage }),
    ...(transport === undefined ? {} : { transport: locate(transport) }),
  };
}

/** Reads `settings` and the plug-ins' options. A node's options override those of `cluster` key by key. */
function readSettings(fields: ClusterFields | NodeFields, place: Place, cluster?: ClusterFields): NodeSettings {
  const settings: Record<string, string> = {};
  const inSettings = below(place, 'settings');
  for (const [name, value] of Object.entries(mappingAt(fields.settings ?? {}, inSettings))) {
    if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean') {
      throw fieldError(inSettings, name, 'must be a string, a number, true or false');
    }
    settings[name] = String(value);
  }
  assertSettingNames(settings, (name, problem) => fieldError(inSettings, name, problem));
  for (const name of ['storageOptions', 'transportOptions'] as const) {
    if (fields[name] === undefined) continue;
    const options = { ...mappingAt(cluster?.[name] ?? {}, place), ...mappingAt(fields[name], below(place, name)) };
    try {
      settings[name] = JSON.stringify(options);
    } catch {
      throw fieldError(place, name, 'must not contain itself');
    }
  }
  return settings;
}

function readNode(written: unknown, place: Place, cluster: ClusterFields): NodeDescription {
  const fields = checkFields(NodeFields, written, place);
  const peerUrl = readPeerUrl(fields.peerUrl, place);
  return {
    id: fields.id,
    peerUrl,
    peerListen: readListener(fields.peerListen, below(place, 'peerListen'), listenerOf(peerUrl)),
    client: readListener(fields.client, below(place, 'client'), DEFAULT_CLIENT),
    databaseUrl: fields.databaseUrl ?? null,
    ...(fields.dataDir === undefined ? {} : { dataDir: absolute(fields.dataDir, place) }),
    ...readNodeTls(fields, place, cluster),
    join: /^(true|yes|on)$/i.test(String(fields.join)),
    settings: readSettings(fields, place, cluster),
  };
}

/** Every node has a certificate or none has: a forgotten one must not leave a node in plaintext. */
function readNodeTls({ tls }: NodeFields, place: Place, cluster: ClusterFields): Pick<NodeDescription, 'tls'> {
  if (tls === undefined) {
    if (cluster.tls === undefined) return {};
    throw fieldError(place, 'tls', 'is missing; with TLS, every node needs a certFile and a keyFile');
  }
  const { certFile, keyFile } = checkFields(NodeTlsFields, tls, below(place, 'tls'));
  if (cluster.tls === undefined) {
    throw fieldError({ ...place, path: '' }, 'tls', 'is missing; the certificates of the nodes need a caFile');
  }
  return { tls: { certFile: absolute(certFile, place), keyFile: absolute(keyFile, place) } };
}

/** Refuses `join` on a file's only node. Several nodes may all have it, once the initial members have been replaced. */
function refuseJoiningNobody(file: Place, [node, ...others]: readonly NodeDescription[]): void {
  if (node?.join !== true || others.length > 0) return;
  throw fieldError(
    file,
    'nodes',
    `must name a member for ${node.id} to join; the last member that is left needs no "join"`,
  );
}

function refuseDuplicates(file: Place, nodes: readonly NodeDescription[]): void {
  const claims: readonly [string, (node: NodeDescription) => string][] = [
    ['id', (node) => node.id],
    ['peerUrl', (node) => node.peerUrl],
    ['client', (node) => `${machineOf(node)} ${node.client.host}:${node.client.port}`],
    ['databaseUrl', databaseOf],
    ['dataDir', (node) => `${machineOf(node)} ${node.dataDir ?? node.id}`],
  ];
  for (const [field, claim] of claims) {
    const seen = new Map<string, string>();
    for (const node of nodes) {
      const other = seen.get(claim(node));
      if (other !== undefined) throw fieldError(file, 'nodes', `${other} and ${node.id} have the same ${field}`);
      seen.set(claim(node), node.id);
    }
  }
}

/** Nodes whose peers reach them at the same host are on one machine, as all those of `up`. */
function machineOf({ peerUrl }: NodeDescription): string {
  return new URL(peerUrl).hostname;
}

function databaseOf(node: NodeDescription): string {
  const { id, databaseUrl } = node;
  if (databaseUrl === null) return `none of ${id}`;
  const host = (HOST_PARAMETER.exec(databaseUrl) ?? URL_HOST.exec(databaseUrl))?.[1] ?? '';
  const isLocal = LOCAL_HOSTS.has(host) || /^(\/|%2f)/i.test(host);
  return isLocal ? `${machineOf(node)} ${databaseUrl}` : databaseUrl;
}

/** The text of a cluster file; `readClusterFile` reads the same description back. */
export function renderClusterFile(description: ClusterDescription, path: string): string {
  const { secret, settings, tls } = description;
  const local = (file: string | undefined): string | undefined => file && relative(dirname(path), file);
  return stringify({
    clusterId: description.clusterId,
    ...(secret.kind === 'file' ? { secretFile: local(secret.path) } : {}),
    ...(secret.kind === 'inline' ? { secret: secret.value } : {}),
    ...Object.fromEntries(SECRET_FILES.map(([name]) => [name, local(description[name])])),
    tls: tls && { ...tls, caFile: local(tls.caFile) },
    storage: description.storageModule ?? description.storage,
    transport: description.transport,
    ...(Object.keys(settings).length === 0 ? {} : { settings }),
    nodes: description.nodes.map((node) => ({
      id: node.id,
      peerUrl: node.peerUrl,
      ...(peerListenIsImplied(node) ? {} : { peerListen: node.peerListen }),
      client: node.client,
      ...(node.databaseUrl === null ? {} : { databaseUrl: node.databaseUrl }),
      dataDir: local(node.dataDir),
      tls: node.tls && { certFile: local(node.tls.certFile), keyFile: local(node.tls.keyFile) },
      ...(node.join ? { join: true } : {}),
      ...(Object.keys(node.settings).length === 0 ? {} : { settings: node.settings }),
    })),
  });
}

function peerListenIsImplied(node: NodeDescription): boolean {
  const { host, port } = listenerOf(node.peerUrl);
  return host === node.peerListen.host && port === node.peerListen.port;
}
