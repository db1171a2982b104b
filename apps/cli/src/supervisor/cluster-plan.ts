import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { writeFileWhole } from '@latchkey/files';
import { failure } from '../cli-error.js';
import {
  DURABLE_STORAGE_KINDS,
  MAX_NODES,
  type ClusterDescription,
  type NodeDescription,
  type StorageKind,
} from '../cluster/cluster-description.js';
import { readClusterFile, renderClusterFile } from '../cluster/cluster-file.js';
import { ignoreInGit } from '../files/git-ignore.js';
import { secured } from '../init/secure-cluster.js';
import { ensurePeerSecret, nodeDirectory, storeDirectory, type DataDirectory } from './data-directory.js';
import type { NeededPort } from './free-ports.js';
import { credentialDirectory } from './local-security.js';

/** `up` listens for clients and peers on this machine only. */
const HOST = '127.0.0.1';
const CLUSTER_ID_BYTES = 4;
/** Files to keep out of git. They include the cluster file, which has database passwords. */
const OWN_FILES = ['credentials/', 'peer-secret', 'encryption-keys', 'cluster.yaml', 'cluster.json', 'up.pid'];

export type PlanOptions = {
  readonly nodeCount: number;
  readonly storage: StorageKind;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Turns on TLS and authentication. A cluster that already has them keeps them regardless. */
  readonly secure?: boolean;
};

/**
 * The cluster that `up` will run on a data directory. The directory's own cluster file keeps its identity and settings
 * (a person may have added some); ports and addresses follow the command line.
 * @throws CliError when the data there belongs to a cluster of another size
 */
export function planCluster(data: DataDirectory, options: PlanOptions): ClusterDescription {
  const existing = existsSync(data.clusterFile) ? readClusterFile(data.clusterFile) : null;
  if (options.storage !== 'memory') refuseOtherSize(data, existing, options.nodeCount);
  const credentials = credentialDirectory(data);
  if (existing?.tls !== undefined && existing.tls.caFile !== credentials.authority.certFile)
    throw failure(
      `${data.clusterFile} was not written by "up": run it with "latchkey node", or use another --data-dir`,
    );
  ensurePeerSecret(data);
  const plain: ClusterDescription = {
    clusterId: existing?.clusterId ?? `local-${randomBytes(CLUSTER_ID_BYTES).toString('hex')}`,
    secret: { kind: 'file', path: data.secretFile },
    storage: options.storage,
    settings: existing?.settings ?? {},
    nodes: Array.from({ length: options.nodeCount }, (_, at) => planNode(data, at, options, existing)),
  };
  return options.secure === true || existing?.tls !== undefined ? secured(plain, credentials) : plain;
}

/** For a data directory that existed before, and so is not ignored whole. */
export function ignoreOwnFiles(data: DataDirectory): void {
  ignoreInGit(
    data.root,
    [...OWN_FILES, ...NODE_IDS.map((id) => `${id}/`)].map((name) => `/${name}`),
  );
}

function planNode(
  data: DataDirectory,
  at: number,
  options: PlanOptions,
  existing: ClusterDescription | null,
): NodeDescription {
  const id = nodeId(at);
  const peer = { host: HOST, port: options.peerPort + at };
  return {
    id,
    peerUrl: `http://${peer.host}:${peer.port}`,
    peerListen: peer,
    client: { host: HOST, port: options.clientPort + at },
    databaseUrl: null,
    ...(options.storage === 'embedded' ? { dataDir: storeDirectory(data, id, 'embedded') } : {}),
    join: false,
    settings: existing?.nodes.find((node) => node.id === id)?.settings ?? {},
  };
}

function nodeId(at: number): string {
  return `n${at + 1}`;
}

/** Every node id that `up` can assign. They also name the nodes' folders. */
export const NODE_IDS: readonly string[] = Array.from({ length: MAX_NODES }, (_, at) => nodeId(at));

/** Refuses a node count that differs from the stored cluster's, which would change the membership without consensus. */
function refuseOtherSize(data: DataDirectory, existing: ClusterDescription | null, nodeCount: number): void {
  const databases = databasesUpToLast(data);
  if (existing === null || databases === 0) return;
  // A node's store may be lost or not yet created, so also count the nodes in the file, unless a `memory` run wrote it.
  const size = existing.storage === 'memory' ? databases : Math.max(existing.nodes.length, databases);
  if (size === nodeCount) return;
  throw failure(
    `${data.root} holds a cluster of ${size} nodes, not ${nodeCount}: start it with --nodes ${size}, or use another --data-dir`,
  );
}

export const hasStoredData = (data: DataDirectory): boolean => databasesUpToLast(data) > 0;

/** Returns the number of the highest node that has a store (3 for n3), or 0 if none has. */
function databasesUpToLast(data: DataDirectory): number {
  return (
    NODE_IDS.findLastIndex((id) => DURABLE_STORAGE_KINDS.some((kind) => existsSync(storeDirectory(data, id, kind)))) + 1
  );
}

/** Writes the cluster file, except that a `memory` run never overwrites that of a durable cluster. */
export function writeClusterFile(data: DataDirectory, description: ClusterDescription): void {
  if (description.storage === 'memory' && existsSync(data.clusterFile) && databasesUpToLast(data) > 0) return;
  const heading =
    '# Written by "latchkey up". It keeps clusterId and settings from here; the rest is regenerated at each start.\n';
  writeFileWhole(data.clusterFile, heading + renderClusterFile(description, data.clusterFile));
}

/** Removes what `up` makes, and nothing else: the directory may be a checkout, or someone's home. */
export function removeCluster(data: DataDirectory): void {
  const nodes = NODE_IDS.map((id) => nodeDirectory(data, id));
  for (const path of [...nodes, data.secretFile, data.stateFile, data.clusterFile]) {
    rmSync(path, { recursive: true, force: true });
  }
}

export function neededPorts(description: ClusterDescription): readonly NeededPort[] {
  return description.nodes.flatMap((node) => [
    { ...node.client, purpose: `clients of ${node.id}`, option: '--client-port' },
    { ...node.peerListen, purpose: `peers of ${node.id}`, option: '--peer-port' },
  ]);
}
