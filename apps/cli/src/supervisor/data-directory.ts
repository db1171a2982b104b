import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createFileWhole } from '@latchkey/files';
import { failure, messageOf } from '../cli-error.js';
import type { DurableStorageKind } from '../cluster/cluster-description.js';
import { makeIgnoredDirectory } from '../files/git-ignore.js';
import { newSecret } from '../init/secure-cluster.js';

/** Not private: under root, Postgres runs as another user and has to pass through to its own folder. */
const DIRECTORY_MODE = 0o755;

/** Where `up` keeps what belongs to one cluster on this machine. */
export type DataDirectory = {
  readonly root: string;
  readonly clusterFile: string;
  /** Pids and URLs of what runs, for scripts and for the next `up`. Absent while nothing runs. */
  readonly stateFile: string;
  readonly lockFile: string;
  readonly secretFile: string;
};

export function dataDirectory(path: string): DataDirectory {
  const root = resolve(path);
  return {
    root,
    clusterFile: join(root, 'cluster.yaml'),
    stateFile: join(root, 'cluster.json'),
    lockFile: join(root, 'up.pid'),
    secretFile: join(root, 'peer-secret'),
  };
}

export function nodeDirectory(data: DataDirectory, id: string): string {
  return join(data.root, id);
}

export function storeDirectory(data: DataDirectory, id: string, kind: DurableStorageKind): string {
  return join(nodeDirectory(data, id), kind);
}

export function postgresDirectory(data: DataDirectory, id: string): string {
  return storeDirectory(data, id, 'postgres');
}

/** The path of the file that marks a node as removed from the cluster, so that it is no longer started. */
export function removedMarker(data: DataDirectory, id: string): string {
  return join(nodeDirectory(data, id), 'removed');
}

/** @throws CliError when the folder cannot be made or is a file. */
export function makeDirectory(path: string): void {
  try {
    makeIgnoredDirectory(path, DIRECTORY_MODE);
  } catch (error) {
    throw failure(`cannot create the data directory ${path}: ${messageOf(error)}`);
  }
}

/** Makes the peers' shared secret once; later starts find it. Readable by its owner only. */
export function ensurePeerSecret(data: DataDirectory): void {
  if (existsSync(data.secretFile)) return;
  createFileWhole(data.secretFile, newSecret());
}

export function readFileOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}

export function removeFile(path: string): void {
  rmSync(path, { force: true });
}
