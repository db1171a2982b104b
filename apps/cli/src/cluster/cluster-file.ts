import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { stringify } from 'yaml';
import { messageOf, systemErrorCode, usageError } from '../cli-error.js';
import {
  MAX_NODES,
  NODE_ID,
  type ClusterDescription,
  type NodeDescription,
  type NodeSettings,
  type PeerSecret,
} from './cluster-description.js';
import { decodeYaml, parseYaml } from './cluster-yaml.js';
import { FieldReader } from './field-reader.js';
import { listenerOf, readListener, readPeerUrl } from './node-addresses.js';
import { readAdapters, readPluginOptions } from './plugin-fields.js';
import { readNodeTls, readSecurity, renderNodeTls, renderSecurity } from './security-fields.js';
import { assertSettingNames } from './setting-names.js';

const DEFAULT_CLIENT = { host: '127.0.0.1', port: 7301 };
/** In a database URL: another server on each machine. Without a host it is a Unix socket. */
const LOCAL_HOSTS: ReadonlySet<string> = new Set(['', 'localhost', '127.0.0.1', '[::1]', '::1']);
const HOST_PARAMETER = /(?:^|[?&\s])host(?:addr)?\s*=\s*'?([^&\s']*)/;
const URL_HOST = /:\/\/(?:[^/]*@)?(\[[^\]]*\]|[^:/?]*)/;

/** @throws CliError (usage) when the file is missing or says something wrong, naming the field. */
export function readClusterFile(path: string, warn?: (message: string) => void): ClusterDescription {
  let text: string;
  try {
    text = decodeYaml(readFileSync(path));
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') throw usageError(`cluster file not found: ${path}`);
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
  const file = new FieldReader(path, '', parseYaml(text, path, warn));
  const description: ClusterDescription = {
    clusterId: file.text('clusterId'),
    secret: readSecret(file, path),
    ...readSecurity(file, path),
    ...readAdapters(file, path),
    settings: { ...readSettings(file), ...readPluginOptions(file) },
    nodes: file.list('nodes').map((node) => readNode(node, file, path)),
  };
  file.end();
  if (description.nodes.length === 0) throw file.error('nodes', 'must name at least one node');
  if (description.nodes.length > MAX_NODES) throw file.error('nodes', `names more than ${MAX_NODES} nodes`);
  refuseDuplicates(file, description.nodes);
  refuseJoiningNobody(file, description.nodes);
  return description;
}

function readSecret(file: FieldReader, path: string): PeerSecret {
  const inline = file.optionalText('secret');
  const secretFile = file.optionalText('secretFile');
  if (inline !== null && secretFile !== null) throw file.error('secret', 'give either secret or secretFile, not both');
  if (inline !== null) return { kind: 'inline', value: inline };
  if (secretFile !== null) return { kind: 'file', path: resolve(dirname(path), secretFile) };
  return { kind: 'absent' };
}

function readSettings(fields: FieldReader): NodeSettings {
  const settings = fields.mapping('settings');
  if (settings === null) return {};
  const texts = settings.texts();
  assertSettingNames(texts, (name, problem) => settings.error(name, problem));
  return texts;
}

function readNode(fields: FieldReader, file: FieldReader, path: string): NodeDescription {
  const id = fields.text('id');
  if (!NODE_ID.test(id)) throw fields.error('id', `"${id}" must be 1 to 64 letters, digits, ".", "_" or "-"`);
  const peerUrl = readPeerUrl(fields);
  const databaseUrl = fields.optionalText('databaseUrl');
  const dataDir = fields.optionalText('dataDir');
  const node: NodeDescription = {
    id,
    peerUrl,
    peerListen: readListener(fields, 'peerListen', listenerOf(peerUrl)),
    client: readListener(fields, 'client', DEFAULT_CLIENT),
    databaseUrl,
    ...(dataDir === null ? {} : { dataDir: resolve(dirname(path), dataDir) }),
    ...readNodeTls(fields, file, path),
    join: fields.flag('join'),
    settings: { ...readSettings(fields), ...readPluginOptions(fields, file) },
  };
  fields.end();
  return node;
}

/** Several may all have joined: once the first members are replaced, none of the file is one. */
function refuseJoiningNobody(file: FieldReader, [node, ...others]: readonly NodeDescription[]): void {
  if (node?.join !== true || others.length > 0) return;
  throw file.error('nodes', `must name a member for ${node.id} to join; the last member that is left needs no "join"`);
}

function refuseDuplicates(file: FieldReader, nodes: readonly NodeDescription[]): void {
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
      if (other !== undefined) throw file.error('nodes', `${other} and ${node.id} have the same ${field}`);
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
  const { secret, settings } = description;
  return stringify({
    clusterId: description.clusterId,
    ...(secret.kind === 'file' ? { secretFile: relative(dirname(path), secret.path) } : {}),
    ...(secret.kind === 'inline' ? { secret: secret.value } : {}),
    ...renderSecurity(description, path),
    storage: description.storageModule ?? description.storage,
    transport: description.transport,
    ...(Object.keys(settings).length === 0 ? {} : { settings }),
    nodes: description.nodes.map((node) => ({
      id: node.id,
      peerUrl: node.peerUrl,
      ...(peerListenIsImplied(node) ? {} : { peerListen: node.peerListen }),
      client: node.client,
      ...(node.databaseUrl === null ? {} : { databaseUrl: node.databaseUrl }),
      ...(node.dataDir === undefined ? {} : { dataDir: relative(dirname(path), node.dataDir) }),
      tls: renderNodeTls(node, path),
      ...(node.join ? { join: true } : {}),
      ...(Object.keys(node.settings).length === 0 ? {} : { settings: node.settings }),
    })),
  });
}

function peerListenIsImplied(node: NodeDescription): boolean {
  const { host, port } = listenerOf(node.peerUrl);
  return host === node.peerListen.host && port === node.peerListen.port;
}
